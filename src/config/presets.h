/* Option defaults that differ in the container image (meson's option `container`).
 *
 * They are compiled in, as in Valkey's image, because no other place works for every way of
 * starting a container: a command may replace the entry point, options on the entry point would
 * override a configuration file, and a bundled file would be replaced by the user's. */
#ifndef EIR_CONFIG_PRESETS_H
#define EIR_CONFIG_PRESETS_H

#ifdef EIR_CONTAINER
/* Protected mode is off in a container: other containers connect from non-loopback addresses, and
 * the container is unreachable from outside until a port is published. */
#define PRESET_PROTECTED_MODE "no"
#define PRESET_HTTP_PORT      "9121" /* the usual port of Redis exporters */
#else
#define PRESET_PROTECTED_MODE "yes"
#define PRESET_HTTP_PORT      "0"
#endif

#endif
