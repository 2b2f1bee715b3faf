package netstack

// TunnelOverhead is the number of bytes by which a packet grows in a tunnel: the headers of
// WireGuard (32), UDP (8) and IPv6 (40). An IPv4 header would be half as long.
const TunnelOverhead = 80
