/* Subnets of IPv4 and IPv6 in CIDR notation. A lone address is a subnet of one. */
#ifndef EIR_BASE_SUBNET_H
#define EIR_BASE_SUBNET_H

#include "base/bytes.h"

/* A list of subnets is separated by spaces or commas, and may be empty. */
bool subnets_are_valid(struct bytes list);
/* An IPv4 address that is mapped into IPv6 counts as IPv4. */
bool subnets_contain(struct bytes list, const char *ip);

#endif
