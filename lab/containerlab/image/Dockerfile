# The image of every node in lab/containerlab: the routing daemons, the load
# balancer, the monitoring and the tools that the topologies and their READMEs call.
#   docker build -t rhid-lab:latest lab/containerlab/image
FROM debian:bookworm-slim
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
      frr bird2 keepalived haproxy iproute2 nftables tcpdump iputils-ping procps curl unbound bind9-dnsutils \
      prometheus prometheus-alertmanager \
 && rm -rf /var/lib/apt/lists/* \
 # the packages leave these to systemd, which is not here
 && install -d -o frr -g frr /run/frr /var/log/frr \
 && install -d -o bird -g bird /run/bird \
 && install -d /run/rhid \
 # else watchfrr kills a start that takes 20 s, and the daemons have no configuration
 && echo 'watchfrr_options="--restart-timeout 300"' >> /etc/frr/daemons
CMD ["sleep", "infinity"]
