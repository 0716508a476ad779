/* How a node names a slot to the planner, so that an operator learns whose it is. */
#ifndef EIR_CLUSTER_PLANNER_SLOT_NAME_H
#define EIR_CLUSTER_PLANNER_SLOT_NAME_H

#include "base/bytes.h"
#include "base/units.h"

/* The hash tag, or else the key, that a slot owes most of its size or traffic to. */
struct slot_name {
    uint16_t slot;
    uint8_t size; /* 0: none is known */
    char text[37];
};

/* A longer text is cut short. */
static inline struct slot_name slot_name_of(unsigned slot, struct bytes text)
{
    struct slot_name name = { (uint16_t)slot, (uint8_t)MIN(text.size, sizeof(name.text)) };
    if (name.size > 0) memcpy(name.text, text.data, name.size);
    return name;
}

#endif
