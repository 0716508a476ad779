/* Options of the network: listeners, clients, and what they may take. */
#include "config/internal.h"
#include "config/presets.h"

/* clang-format off */
static const struct config_word loop_words[] = {
    { "auto", CONFIG_LOOP_AUTO },
    { "epoll", CONFIG_LOOP_EPOLL },
    { "io_uring", CONFIG_LOOP_URING },
    { NULL, 0 },
};

static const struct config_word status_words[] = {
    { "auto", CONFIG_STATUS_AUTO },
    { "public", CONFIG_STATUS_PUBLIC },
    { "no", CONFIG_STATUS_NO },
    { NULL, 0 },
};

static const struct config_row rows[] = {
    { .name = "bind", .kind = &config_list, CONFIG_FIELD(bind), .preset = "* -::*",
      .area = CONFIG_AREA_LISTEN,
      .text = "Addresses to listen on. * means all IPv4 and ::* all IPv6 addresses. With a leading "
              "-, the server starts even if that address is unavailable.",
      .more = "On a host that is reachable from the Internet, bind only to private addresses or "
              "set a password: anyone who can connect can read and delete all data." },
    { .name = "bind-source-addr", .kind = &config_text, CONFIG_FIELD(bind_source_addr),
      .preset = "", .area = CONFIG_AREA_REPLICATION,
      .text = "Local address from which connections to other nodes are opened; empty lets the "
              "system choose.",
      .more = "Over the loopback, a cluster node uses its first bind address instead, if that is a "
              "loopback address." },
    { .name = "port", .kind = &config_int, CONFIG_FIELD(port), .preset = "6379", .max = 65535,
      .area = CONFIG_AREA_LISTEN,
      .text = "TCP port for clients; 0 disables it.",
      .more = "The cluster bus listens on this port plus 10000, unless cluster-port is set." },
    { .name = "tcp-backlog", .kind = &config_int, CONFIG_FIELD(tcp_backlog), .preset = "511",
      .max = INT32_MAX, .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_LISTEN,
      .text = "Length of the queue of connections waiting to be accepted.",
      .more = "The kernel silently caps it at /proc/sys/net/core/somaxconn." },
    { .name = "tcp-keepalive", .kind = &config_int, CONFIG_FIELD(tcp_keepalive_s), .preset = "300",
      .max = INT32_MAX, .area = CONFIG_AREA_CLIENTS,
      .text = "Idle seconds after which TCP keepalive probes are sent to a client; 0 disables "
              "them." },
    { .name = "timeout", .kind = &config_int, CONFIG_FIELD(timeout_s), .preset = "0",
      .max = INT32_MAX, .area = CONFIG_AREA_CLIENTS,
      .text = "Seconds after which an idle client is disconnected; 0 means never." },
    { .name = "protected-mode", .kind = &config_bool, CONFIG_FIELD(protected_mode),
      .preset = PRESET_PROTECTED_MODE, .area = CONFIG_AREA_SECURITY,
      .text = "Refuses clients from other hosts while the default user has no password.",
      .more = "Clients on loopback addresses and on the Unix socket are always accepted. To serve "
              "other hosts, set a password or disable this option." },
    { .name = "http-port", .kind = &config_int, CONFIG_FIELD(http.port),
      .preset = PRESET_HTTP_PORT, .max = 65535, .flags = CONFIG_OURS, .area = CONFIG_AREA_HTTP,
      .text = "HTTP port for the status page (/), Prometheus (/metrics) and health probes (/live, "
              "/ready); 0 disables it.",
      .more = "Redis exporters usually use 9121. The pages need no password, and show no "
              "values. They name a search index only on the node's own machine, or to a visitor "
              "who may read it. The status page names hot keys only if its viewers could run "
              "HOTKEYS GET without a password." },
    { .name = "http-bind", .kind = &config_list, CONFIG_FIELD(http.bind), .preset = "* -::*",
      .flags = CONFIG_OURS, .area = CONFIG_AREA_HTTP,
      .text = "Addresses on which http-port listens, in the syntax of bind." },
    { .name = "http-status", .kind = &config_enum, CONFIG_FIELD(http.status), .preset = "auto",
      .words = status_words, .flags = CONFIG_OURS, .area = CONFIG_AREA_SECURITY,
      .text = "Who may see the status page and /status.json of http-port: auto, public (everybody) "
              "or no (nobody).",
      .more = "With auto, a password or protected-mode limits them to requests from loopback "
              "addresses for localhost, 127.0.0.1 or [::1], as ssh -L and kubectl port-forward "
              "make them." },
    { .name = "mptcp", .kind = &config_bool, CONFIG_FIELD(mptcp), .preset = "no",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_LISTEN,
      .text = "Lets listeners accept Multipath TCP.",
      .unused = "connections always use plain TCP" },
    { .name = "socket-mark-id", .kind = &config_int, CONFIG_FIELD(unused.socket_mark_id),
      .preset = "0",
      .max = UINT32_MAX, .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_LISTEN,
      .text = "Mark (SO_MARK) set on the server's sockets, for routing and filtering.",
      .unused = "sockets are not marked" },
    { .name = "unixsocket", .kind = &config_text, CONFIG_FIELD(unixsocket), .preset = "",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_LISTEN,
      .text = "Path of a Unix socket to listen on; empty disables it." },
    { .name = "unixsocketgroup", .kind = &config_text, CONFIG_FIELD(unixsocketgroup), .preset = "",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_LISTEN,
      .text = "Group that owns the Unix socket; empty means the group of the process." },
    { .name = "unixsocketperm", .kind = &config_octal, CONFIG_FIELD(unixsocketperm), .preset = "0",
      .max = 0777, .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_LISTEN,
      .text = "Permissions of the Unix socket, in octal; with 0 the umask decides." },
    { .name = "loop-backend", .kind = &config_enum, CONFIG_FIELD(loop_backend), .preset = "auto",
      .words = loop_words, .flags = CONFIG_IMMUTABLE | CONFIG_OURS,
      .area = CONFIG_AREA_CLIENTS,
      .text = "I/O interface of the event loop. auto uses io_uring if the kernel supports it "
              "(Linux 6.1 or later) and allows it, and epoll otherwise.",
      .more = "If io_uring is requested but unavailable, the server uses epoll and logs a "
              "warning." },
    { .name = "maxclients", .kind = &config_int, CONFIG_FIELD(maxclients), .preset = "10000",
      .min = 1, .max = UINT32_MAX, .area = CONFIG_AREA_CLIENTS,
      .text = "Maximum number of connected clients; further connections get an error and are "
              "closed.",
      .more = "Each client uses one file descriptor. The cluster bus uses two for every other "
              "node." },
    { .name = "maxclients-reserved", .kind = &config_int, CONFIG_FIELD(maxclients_reserved),
      .preset = "0", .max = UINT32_MAX, .area = CONFIG_AREA_CLIENTS,
      .text = "How many of maxclients are kept for clients from priority-subnets, so that an "
              "operator can still connect when applications have used up the rest.",
      .more = "Nothing is kept while priority-subnets is empty, and one connection is always left "
              "to the others. Connect to the node's own port: primary-port and sentinel-port have "
              "no reserve." },
    { .name = "priority-subnets", .kind = &config_name_list, CONFIG_FIELD(priority_subnets),
      .preset = "", .check = config_check_subnets, .area = CONFIG_AREA_CLIENTS,
      .text = "Subnets, such as 10.1.0.0/16, whose clients may use maxclients-reserved. CLIENT "
              "LIST shows them with the flag H.",
      .more = "Their commands are not run before those of other clients." },
    { .name = "priority-preemptive-poll-interval-us", .kind = &config_int,
      CONFIG_FIELD(unused.priority_preemptive_poll_interval_us), .preset = "2000", .max = INT32_MAX,
      .area = CONFIG_AREA_CLIENTS,
      .text = "Microseconds after which a busy server looks at its priority connections.",
      .unused = "the cluster bus and replication come first in each iteration, which is short" },
    { .name = "max-new-connections-per-cycle", .kind = &config_int,
      CONFIG_FIELD(unused.max_new_connections_per_cycle), .preset = "10", .min = 1, .max = 1000,
      .area = CONFIG_AREA_CLIENTS,
      .text = "Maximum number of connections accepted per event loop iteration.",
      .unused = "each iteration accepts as many connections as its budget allows" },
    { .name = "max-new-tls-connections-per-cycle", .kind = &config_int,
      CONFIG_FIELD(unused.max_new_tls_connections_per_cycle), .preset = "1", .min = 1, .max = 1000,
      .area = CONFIG_AREA_TLS,
      .text = "Maximum number of TLS connections accepted per event loop iteration.",
      .unused = "TLS handshakes run in a background thread" },
    { .name = "client-query-buffer-limit", .kind = &config_memory,
      CONFIG_FIELD(client_query_buffer_limit_bytes), .preset = "1073741824", .min = 1048576,
      .max = INT64_MAX, .area = CONFIG_AREA_CLIENTS,
      .text = "Maximum bytes buffered for one client's incomplete request." },
    { .name = "client-output-buffer-limit", .kind = &config_output_limit_list,
      CONFIG_FIELD(client_output_buffer_limit),
      .preset = "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60",
      .most = CONFIG_SECONDS_MAX, .area = CONFIG_AREA_CLIENTS,
      .text = "Limits on unsent output for each client class (normal, replica, pubsub), written "
              "as: class, hard limit, soft limit, seconds.",
      .more = "A client is disconnected when it reaches the hard limit, or stays above the soft "
              "limit for that many seconds. This keeps a slow replica or subscriber from filling "
              "the memory. 0 means no limit. One line may hold several classes; slave is an alias "
              "of replica.",
      .shown = "normal 0 0 0 replica 256mb 64mb 60 pubsub 32mb 8mb 60" },
    { .name = "maxmemory-clients", .kind = &config_memory_or_percent,
      CONFIG_FIELD(maxmemory_clients_bytes), .preset = "0", .max = INT64_MAX,
      .area = CONFIG_AREA_CLIENTS,
      .text = "Memory that all clients together may use before the largest are disconnected: "
              "bytes, or a percentage of maxmemory; 0 means no limit." },
    { .name = "proto-max-bulk-len", .kind = &config_memory, CONFIG_FIELD(proto_max_bulk_len_bytes),
      .preset = "536870912", .min = 1048576, .max = INT64_MAX, .area = CONFIG_AREA_CLIENTS,
      .text = "Largest single argument that a client may send.",
      .more = "The minimum is 1mb. It also limits the size of a value." },
    { .name = "rdma-bind", .kind = &config_list, CONFIG_FIELD(unused.rdma_bind), .preset = "",
      .flags = CONFIG_GRAVE, .area = CONFIG_AREA_LISTEN,
      .text = "Addresses of RDMA devices to listen on.",
      .unused = "RDMA is not supported" },
    { .name = "rdma-port", .kind = &config_int, CONFIG_FIELD(unused.rdma_port), .preset = "0",
      .max = 65535, .flags = CONFIG_GRAVE, .area = CONFIG_AREA_LISTEN,
      .text = "Port of the RDMA listener.",
      .unused = "RDMA is not supported" },
    { .name = "rdma-rx-size", .kind = &config_int, CONFIG_FIELD(unused.rdma_rx_size_bytes),
      .preset = "1048576", .min = 65536, .max = 16777216, .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_LISTEN,
      .text = "Bytes of the receive buffer of an RDMA connection.",
      .unused = "RDMA is not supported" },
    { .name = "rdma-completion-vector",
      .kind = &config_int, CONFIG_FIELD(unused.rdma_completion_vector),
      .preset = "-1", .min = -1, .max = 1024, .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_LISTEN,
      .text = "Completion vector of RDMA connections; -1 picks a random one.",
      .unused = "RDMA is not supported" },
};
/* clang-format on */

const struct config_table config_table_network = {
    .rows = rows,
    .count = COUNT_OF(rows),
    .title = "NETWORK",
};
