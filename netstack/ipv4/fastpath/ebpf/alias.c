/*
 * Translates between IPv4 aliases and their second addresses (RFC 7915, with the mappings of RFC 7757), without state.
 * Both programs run on the machine's end of the link of a pod that has an alias:
 *
 *   starling_to6   the pod's packets to an alias become IPv6, before the machine's rules see them;
 *   starling_to4   what goes from one second address to another becomes IPv4, after them.
 *
 * Everything else passes unchanged. Both ends of a connection run these programs, which allows three simplifications:
 *
 *   - A UDP packet without a checksum stays without one.
 *   - The checksum of a fragmented echo message counts its length as zero, since no fragment tells the length. Its flow
 *     label says so, because a machine may reassemble it on the way.
 *   - An ICMP error quotes only the first eight bytes of the transport header, and their checksum is left as it is.
 *
 * Packets with IPv4 options or other extension headers than the fragment header are dropped.
 */
#include "packet.h"

char terms[] SEC("license") = "Apache-2.0";

struct address {
	u32 word[4];
};

struct {
	uint(type, MAP_HASH);
	uint(max_entries, 65536);
	uint(map_flags, 1); /* BPF_F_NO_PREALLOC: memory follows the number of aliases */
	type(key, u32);
	type(value, struct address);
} seconds SEC(".maps");

struct {
	uint(type, MAP_HASH);
	uint(max_entries, 65536);
	uint(map_flags, 1);
	type(key, struct address);
	type(value, u32);
} aliases SEC(".maps");

/* The /16 of new aliases. Packets to its unused addresses must not leave the machine. */
struct {
	uint(type, MAP_ARRAY);
	uint(max_entries, 1);
	type(key, u32);
	type(value, u32);
} range SEC(".maps");

struct fragment {
	u8 next, unused;
	u16 offset; /* in bytes; the lowest bit says that more follow */
	u32 id;
};

/* The first eight bytes of any transport header, named as in ICMP. */
struct icmp {
	u8 type, code;
	u16 checksum;
	u32 rest;
};

struct error4 {
	struct icmp icmp;
	struct ipv4 quoted;
	struct icmp transport;
};

struct error6 {
	struct icmp icmp;
	struct ipv6 quoted;
	struct icmp transport;
};

enum { HOP_BY_HOP = 0, ROUTING = 43, FRAGMENT = 44, OPTIONS = 60 };
enum { DONT_FRAGMENT = 0x4000, MORE_FRAGMENTS = 0x2000, OFFSET = 0x1fff };
enum { REPLY4 = 0, UNREACHABLE4 = 3, ECHO4 = 8, EXPIRED4 = 11 };
enum { HOST4 = 1, PORT4 = 3, TOO_BIG4 = 4, PROHIBITED4 = 10 }; /* codes of UNREACHABLE4 */
enum { UNREACHABLE6 = 1, TOO_BIG6 = 2, EXPIRED6 = 3, ECHO6 = 128, REPLY6 = 129 };
enum { PROHIBITED6 = 1, HOST6 = 3, PORT6 = 4 }; /* codes of UNREACHABLE6 */
enum { FLOW_LABEL = 0xfffff, WITHOUT_LENGTH = 1 };
enum { OVERHEAD = IP6 - IP4 + sizeof(struct fragment) };

/* plain is false for the numbers that mean something else in the other family. */
static inline int plain(u8 protocol)
{
	return protocol != HOP_BY_HOP && protocol != ROUTING && protocol != FRAGMENT && protocol != OPTIONS;
}

/* header6 translates a header, except for its fragment fields, and tells whether both addresses have a counterpart. */
static inline int header6(struct ipv6 *h, struct ipv4 *old)
{
	struct address *from = map_lookup(&seconds, &old->from), *to = map_lookup(&seconds, &old->to);
	if (!from || !to)
		return 0;

	h->flow = htonl(6u << 28 | (u32)old->tos << 20);
	h->length = htons(ntohs(old->length) - IP4);
	h->next = old->protocol == ICMP4 ? ICMP6 : old->protocol;
	h->limit = old->ttl;
	__builtin_memcpy(h->from, from, 16);
	__builtin_memcpy(h->to, to, 16);
	return 1;
}

/* header4 is the reverse, with a source that the caller has found. It leaves the checksum to the caller. */
static inline int header4(struct ipv4 *h, struct ipv6 *old, u32 *from)
{
	u32 *to = map_lookup(&aliases, old->to);
	if (!from || !to)
		return 0;

	h->version = 0x45;
	h->tos = ntohl(old->flow) >> 20;
	h->length = htons(ntohs(old->length) + IP4);
	h->fragment = htons(DONT_FRAGMENT);
	h->ttl = old->limit;
	h->protocol = old->next == ICMP6 ? ICMP4 : old->next;
	h->from = *from;
	h->to = *to;
	return 1;
}

/* pseudo6 returns the sum of the pseudo-header of ICMPv6. */
static inline long pseudo6(struct ipv6 *h, u32 length)
{
	u32 words[2] = { htonl(length), htonl(ICMP6) };
	return csum_diff(0, 0, words, 8, csum_diff(0, 0, h->from, 32, 0));
}

/* retype swaps the family of an echo message's type. */
static inline int retype(struct __sk_buff *skb, u32 offset, struct icmp *m, u8 type)
{
	return !store_bytes(skb, offset, &type, 1, 0) &&
	       !l4_csum_replace(skb, offset + 2, htons(m->type << 8), htons(type << 8), 2);
}

/* become changes the family of a packet, which leaves room for a header of that family. */
static inline int become(struct __sk_buff *skb, u16 family)
{
	u16 protocol = htons(family);
	return !change_proto(skb, protocol, 0) && !store_bytes(skb, ETH - 2, &protocol, 2, 0);
}

/* error_to6 replaces an ICMP error with its translation. h is its new header. */
static inline int error_to6(struct __sk_buff *skb, struct ipv6 *h)
{
	struct error4 old;
	struct error6 new = {};
	if (load_bytes(skb, ETH + IP4, &old, sizeof old) || old.quoted.version != 0x45 ||
	    old.quoted.fragment & htons(OFFSET) || !header6(&new.quoted, &old.quoted))
		return DROP;

	if (old.icmp.type == EXPIRED4) {
		new.icmp.type = EXPIRED6;
		new.icmp.code = old.icmp.code;
	} else if (old.icmp.type == UNREACHABLE4 && old.icmp.code != TOO_BIG4) {
		new.icmp.type = UNREACHABLE6;
		new.icmp.code = old.icmp.code == PORT4 ? PORT6 : old.icmp.code >= 9 ? PROHIBITED6 : HOST6;
	} else {
		return DROP;
	}

	new.transport = old.transport;
	if (old.quoted.protocol == ICMP4)
		new.transport.type = old.transport.type == ECHO4 ? ECHO6 : REPLY6;
	h->length = htons(sizeof new);
	new.icmp.checksum = ~fold(csum_diff(0, 0, (u32 *)&new, sizeof new, pseudo6(h, sizeof new)));

	if (!become(skb, ETH_IPV6) || change_tail(skb, ETH + IP6 + sizeof new, 0) || store_bytes(skb, ETH, h, IP6, 0) ||
	    store_bytes(skb, ETH + IP6, &new, sizeof new, 0))
		return DROP;
	return NEXT;
}

/* unassigned tells whether an address without a second one is in the range of aliases. */
static inline int unassigned(u32 address)
{
	u32 first = 0, *base = map_lookup(&range, &first);
	return base && (address & htonl(0xffff0000)) == *base;
}

SEC("tc") int starling_to6(struct __sk_buff *skb)
{
	struct ipv4 old;
	struct ipv6 new = {};
	struct icmp message = {};
	if (skb->protocol != htons(ETH_IPV4) || load_bytes(skb, ETH, &old, IP4))
		return NEXT;
	if (!map_lookup(&seconds, &old.to))
		return unassigned(old.to) ? DROP : NEXT;
	if (old.version != 0x45 || ntohs(old.length) != skb->len - ETH || !plain(old.protocol) || old.protocol == ICMP6 ||
	    !header6(&new, &old))
		return DROP;

	u16 offset = ntohs(old.fragment) & OFFSET, more = ntohs(old.fragment) & MORE_FRAGMENTS;
	u32 length = ntohs(new.length), transport = ETH + IP6;
	if (old.protocol == ICMP4 && !offset) {
		if (load_bytes(skb, ETH + IP4, &message, sizeof message))
			return DROP;
		if (message.type != ECHO4 && message.type != REPLY4)
			return more ? DROP : error_to6(skb, &new);
	}

	if (!become(skb, ETH_IPV6))
		return DROP;
	if (offset || more) {
		struct fragment f = { .next = new.next, .offset = htons(offset << 3 | !!more), .id = htonl(ntohs(old.id)) };
		if (adjust_room(skb, sizeof f, BEHIND_IP, 0) || store_bytes(skb, ETH + IP6, &f, sizeof f, 0))
			return DROP;
		new.next = FRAGMENT;
		new.length = htons(length + sizeof f);
		transport += sizeof f;
		if (old.protocol == ICMP4) {
			new.flow |= htonl(WITHOUT_LENGTH);
			length = 0;
		}
	}
	if (store_bytes(skb, ETH, &new, IP6, 0))
		return DROP;

	if (offset)
		return NEXT;
	if (old.protocol == TCP || old.protocol == UDP)
		return amend(skb, transport, old.protocol, csum_diff(&old.from, 8, new.from, 32, 0)) ? NEXT : DROP;
	if (old.protocol == ICMP4 && !(retype(skb, transport, &message, message.type == ECHO4 ? ECHO6 : REPLY6) &&
				       amend(skb, transport, ICMP6, pseudo6(&new, length))))
		return DROP;
	return NEXT;
}

/* error_to4 replaces an ICMPv6 error about a translated packet with its translation. Its sender needs no alias. */
static inline int error_to4(struct __sk_buff *skb, struct ipv6 *outer)
{
	struct error6 old;
	struct error4 new = {};
	struct ipv4 h = {};
	if (load_bytes(skb, ETH + IP6, &old, sizeof old))
		return DROP;
	if (old.quoted.next == FRAGMENT) {
		old.quoted.next = old.transport.type; /* the fragment header begins with it */
		if (load_bytes(skb, ETH + IP6 + sizeof old, &old.transport, sizeof old.transport))
			return DROP;
	}

	u32 *sender = map_lookup(&aliases, outer->from);
	if (!header4(&new.quoted, &old.quoted, map_lookup(&aliases, old.quoted.from)) ||
	    !header4(&h, outer, sender ? sender : &new.quoted.to))
		return DROP;

	new.icmp.type = UNREACHABLE4;
	if (old.icmp.type == EXPIRED6) {
		new.icmp.type = EXPIRED4;
		new.icmp.code = old.icmp.code;
	} else if (old.icmp.type == TOO_BIG6) {
		new.icmp.code = TOO_BIG4;
		new.icmp.rest = htonl((u16)(ntohl(old.icmp.rest) - OVERHEAD));
	} else if (old.icmp.type == UNREACHABLE6) {
		new.icmp.code = old.icmp.code == PORT6 ? PORT4 : old.icmp.code == PROHIBITED6 ? PROHIBITED4 : HOST4;
	} else {
		return DROP;
	}

	new.transport = old.transport;
	if (new.quoted.protocol == ICMP4)
		new.transport.type = old.transport.type == ECHO6 ? ECHO4 : REPLY4;
	new.quoted.checksum = ~header_sum(&new.quoted);
	new.icmp.checksum = ~fold(csum_diff(0, 0, (u32 *)&new, sizeof new, 0));
	h.length = htons(IP4 + sizeof new);
	h.checksum = ~header_sum(&h);

	if (!become(skb, ETH_IPV4) || change_tail(skb, ETH + IP4 + sizeof new, 0) || store_bytes(skb, ETH, &h, IP4, 0) ||
	    store_bytes(skb, ETH + IP4, &new, sizeof new, 0))
		return DROP;
	return NEXT;
}

SEC("tc") int starling_to4(struct __sk_buff *skb)
{
	struct ipv6 old;
	struct ipv4 new = {};
	struct fragment f = {};
	struct icmp message = {};
	if (skb->protocol != htons(ETH_IPV6) || load_bytes(skb, ETH, &old, IP6) || !map_lookup(&aliases, old.to))
		return NEXT;

	u32 length = ntohs(old.length), transport = ETH + IP6;
	int fragmented = old.next == FRAGMENT;
	if (length != skb->len - ETH - IP6 || length > 0xffff - IP4)
		return DROP;
	if (fragmented) {
		if (load_bytes(skb, transport, &f, sizeof f))
			return DROP;
		old.next = f.next;
		old.length = htons(length - sizeof f);
		transport += sizeof f;
	}
	if ((ntohl(old.flow) & FLOW_LABEL) == WITHOUT_LENGTH)
		length = 0;

	u16 offset = ntohs(f.offset) >> 3;
	if (old.next == ICMP6 && !offset) {
		if (load_bytes(skb, transport, &message, sizeof message))
			return DROP;
		if (message.type != ECHO6 && message.type != REPLY6)
			return fragmented ? DROP : error_to4(skb, &old);
	}
	if (!plain(old.next) || old.next == ICMP4 || !header4(&new, &old, map_lookup(&aliases, old.from)))
		return DROP;

	if (fragmented) {
		new.id = htons(ntohl(f.id));
		new.fragment = htons(offset | (ntohs(f.offset) & 1 ? MORE_FRAGMENTS : 0));
		if (adjust_room(skb, -(int)sizeof f, BEHIND_IP, 0))
			return DROP;
	}
	new.checksum = ~header_sum(&new);
	if (!become(skb, ETH_IPV4) || store_bytes(skb, ETH, &new, IP4, 0))
		return DROP;

	if (offset)
		return NEXT;
	if (old.next == TCP || old.next == UDP)
		return amend(skb, ETH + IP4, old.next, csum_diff(old.from, 32, &new.from, 8, 0)) ? NEXT : DROP;
	if (old.next == ICMP6 && !(retype(skb, ETH + IP4, &message, message.type == ECHO6 ? ECHO4 : REPLY4) &&
				   amend(skb, ETH + IP4, ICMP4, ~pseudo6(&old, length))))
		return DROP;
	return NEXT;
}
