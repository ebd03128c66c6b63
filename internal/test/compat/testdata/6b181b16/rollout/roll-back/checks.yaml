checks: {spare: {type: interface, device: lo}}
