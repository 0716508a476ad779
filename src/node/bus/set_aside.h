/* Saves a node's data before they are replaced, if its cluster has removed it or resumed without
 * it. */
#ifndef EIR_NODE_BUS_SET_ASIDE_H
#define EIR_NODE_BUS_SET_ASIDE_H

#include "node/core/service.h"

#define SET_ASIDE_NAME_SIZE sizeof("removed-18446744073709551615.rdb")
/* Names the file for data that are set aside now. */
void set_aside_name(const struct node *node, char name[SET_ASIDE_NAME_SIZE]);

extern const struct service set_aside_service;

#endif
