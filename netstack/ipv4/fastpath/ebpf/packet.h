/* Access to packets and their checksums, for all programs. */
#include "kernel.h"

enum {
	ETH = sizeof(struct ethernet),
	IP4 = sizeof(struct ipv4),
	IP6 = sizeof(struct ipv6),
};

/* at returns size bytes of the packet that begin at offset; 0 if there are not as many. */
static inline void *at(struct __sk_buff *skb, u32 offset, u32 size)
{
	void *p = (void *)(long)skb->data + offset;
	if (p + size <= (void *)(long)skb->data_end)
		return p;
	if (pull_data(skb, offset + size))
		return 0;
	p = (void *)(long)skb->data + offset;
	return p + size <= (void *)(long)skb->data_end ? p : 0;
}

static inline u16 fold(u32 sum)
{
	sum = (sum & 0xffff) + (sum >> 16);
	return (u16)(sum + (sum >> 16));
}

static inline u16 header_sum(struct ipv4 *h)
{
	u16 *w = (u16 *)h;
	u32 sum = 0;
#pragma unroll
	for (int i = 0; i < 10; i++)
		sum += w[i];
	return fold(sum);
}

/* amend brings the transport header's checksum in line with addresses that differ by diff. */
static inline int amend(struct __sk_buff *skb, u32 offset, u8 protocol, long diff)
{
	u64 flags = PSEUDO_HEADER | (protocol == UDP ? MANGLED_ZERO : 0);
	u32 field = protocol == TCP ? 16 : protocol == UDP ? 6 : 2;
	return !l4_csum_replace(skb, offset + field, 0, (u32)diff, flags);
}
