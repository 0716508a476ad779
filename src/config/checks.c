/* Checks of texts: names of files, hosts, addresses, templates. */
#include "base/number.h"
#include "base/subnet.h"
#include "config/internal.h"
#include <arpa/inet.h>
#include <locale.h>

static bool has_slash(struct bytes text)
{
    return bytes_index_of(text, '/') >= 0;
}

const char *config_check_file_name(struct bytes text)
{
    if (text.size == 0) return "dbfilename can't be empty";
    return has_slash(text) ? "dbfilename can't be a path, just a filename" : NULL;
}

const char *config_check_log_name(struct bytes text)
{
    if (text.size == 0) return "appendfilename can't be empty";
    return has_slash(text) ? "appendfilename can't be a path, just a filename" : NULL;
}

const char *config_check_directory_name(struct bytes text)
{
    if (text.size == 0) return "appenddirname can't be empty";
    return has_slash(text) ? "appenddirname can't be a path, just a dirname" : NULL;
}

const char *config_check_nodes_file(struct bytes text)
{
    return text.size == 0 ? "cluster-config-file can't be empty" : NULL;
}

const char *config_check_dir(struct bytes text)
{
    return text.size == 0 ? "dir can't be empty" : NULL;
}

static bool is_letter_or_digit(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

/* Room in the bus messages: 255 bytes and a terminator. */
#define HOSTNAME_SIZE_MAX 255

const char *config_check_hostname(struct bytes text)
{
    if (text.size > HOSTNAME_SIZE_MAX) return "Hostnames must be less than 256 characters";
    for (size_t i = 0; i < text.size; i++)
        if (!is_letter_or_digit(text.data[i]) && text.data[i] != '-' && text.data[i] != '.')
            return "Hostnames may only contain alphanumeric characters, hyphens or dots";
    return NULL;
}

/* A name that stands on lines of nodes.conf, whatever the alphabet. */
static bool is_plain(struct bytes text)
{
    char copy[HOSTNAME_SIZE_MAX + 1];
    return bytes_to_text(text, copy, sizeof(copy)) && text_is_plain(copy);
}

const char *config_check_nodename(struct bytes text)
{
    if (text.size > HOSTNAME_SIZE_MAX)
        return "Announced human node name must be less than 256 characters";
    return is_plain(text) ? NULL : "Announced human node name contained invalid character";
}

/* Any text, as in Valkey, but for what has no room in a bus message of ours. */
const char *config_check_zone(struct bytes text)
{
    return text.size > HOSTNAME_SIZE_MAX ? "availability-zone must be less than 256 characters"
                                         : NULL;
}

/* The name is part of what a cluster id is made from, and travels in formation messages. */
#define CLUSTER_NAME_SIZE_MAX 64

const char *config_check_cluster_name(struct bytes text)
{
    if (text.size > CLUSTER_NAME_SIZE_MAX) return "cluster-name must be at most 64 characters";
    for (size_t i = 0; i < text.size; i++)
        if (!is_letter_or_digit(text.data[i]) && strchr("-._", text.data[i]) == NULL)
            return "cluster-name may only contain alphanumeric characters, hyphens, dots or "
                   "underscores";
    return NULL;
}

/* A DNS label, such as the name of a pod: MEMBER_NAME_MAX of the cluster's metadata. */
#define MEMBER_NAME_SIZE_MAX 63

const char *config_check_member_name(struct bytes text)
{
    if (text.size > MEMBER_NAME_SIZE_MAX)
        return "cluster-member-name must be at most 63 characters";
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] > '~')
            return "cluster-member-name may only contain printable ASCII characters, and no spaces";
    return NULL;
}

/* The ip field of a bus header: 45 characters and a terminator. */
#define ANNOUNCED_SIZE_MAX 45

const char *config_check_announced_ip(struct bytes text)
{
    if (text.size > ANNOUNCED_SIZE_MAX) return "cluster-announce-ip is too long";
    return is_plain(text) ? NULL : "cluster-announce-ip contains invalid character";
}

static bool is_address(struct bytes text, int family)
{
    char copy[INET6_ADDRSTRLEN + 1];
    unsigned char address[sizeof(struct in6_addr)];
    return text.size == 0 ||
           (bytes_to_text(text, copy, sizeof(copy)) && inet_pton(family, copy, address) == 1);
}

const char *config_check_ports(struct bytes text)
{
    struct bytes part;
    uint64_t port;
    for (bool has_any = text.size > 0; has_any && bytes_next_part(&text, ',', &part);)
        if (!number_parse_unsigned(part, &port) || port == 0 || port > UINT16_MAX)
            return "argument must be ports between 1 and 65535, separated by commas";
    return NULL;
}

bool config_is_unreachable(const struct config *config, uint16_t port)
{
    struct bytes rest = bytes_text(config->debug_unreachable_ports), part;
    uint64_t listed;
    while (bytes_next_part(&rest, ',', &part))
        if (number_parse_unsigned(part, &listed) && listed == port) return true;
    return false;
}

const char *config_check_ipv4(struct bytes text)
{
    return is_address(text, AF_INET) ? NULL : "Invalid IPv4 address";
}

const char *config_check_ipv6(struct bytes text)
{
    return is_address(text, AF_INET6) ? NULL : "Invalid IPv6 address";
}

#define SUBNETS_SIZE_MAX (16 * KIB) /* the list is read for every new connection */

const char *config_check_subnets(struct bytes text)
{
    if (text.size > SUBNETS_SIZE_MAX) return "the list must not exceed 16 KiB";
    return subnets_are_valid(text) ? NULL : "expected subnets such as 10.0.0.0/8 or fd00::/8";
}

const char *config_check_locale(struct bytes text)
{
    char name[64];
    if (text.size == 0) return NULL;
    locale_t locale = (locale_t)0;
    if (bytes_to_text(text, name, sizeof(name))) locale = newlocale(LC_COLLATE_MASK, name, locale);
    if (locale == (locale_t)0) return "Invalid locale name";
    freelocale(locale);
    return NULL;
}

/* {title} and {server-mode} may be empty, so a template of nothing else is refused. */
const char *config_check_title(struct bytes text)
{
    static const char bad[] = "template format is invalid or contains unknown variables";
    static const struct bytes names[] = {
        BYTES("{title}"),       BYTES("{server-mode}"), BYTES("{listen-addr}"), BYTES("{port}"),
        BYTES("{config-file}"), BYTES("{tls-port}"),    BYTES("{unixsocket}"),
    };
    bool says_something = false;
    for (size_t at = 0; at < text.size;) {
        struct bytes rest = bytes_from(text, at);
        if (rest.data[0] != '{') {
            says_something = says_something || rest.data[0] != ' ';
            at++;
            continue;
        }
        size_t name = 0;
        while (name < COUNT_OF(names) && !bytes_starts_with(rest, names[name])) name++;
        if (name == COUNT_OF(names)) return bad;
        says_something = says_something || name >= 2;
        at += names[name].size;
    }
    return says_something ? NULL : bad;
}
