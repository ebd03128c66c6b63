// Package routertext loads the texts of `rhid config router` into FRR and BIRD, on new routers and on routers in service.
package routertext
