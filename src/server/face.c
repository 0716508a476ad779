/* What the system sees of the process, by the template of its title and the scores of its roles.
 *
 * Both are for people and programs that look from outside: ps tells servers apart by their ports,
 * and the system kills a replica before a primary. */
#include "server/face.h"

#include "base/buffer.h"
#include "base/log.h"
#include "os/process.h"

#define SCORE_MAX 1000 /* of the system, either way */

static void append_address(const struct config *config, struct buffer *into)
{
    int64_t port = config_port(config, false);
    if (port == 0)
        buffer_printf(into, "unixsocket:%s", config->unixsocket);
    else
        buffer_printf(into, "%s:%lld", config->bind.count > 0 ? config->bind.items[0] : "*",
                      (long long)port);
}

static void append_variable(const struct config *config, const char *program, struct bytes name,
                            struct buffer *into)
{
    if (bytes_equal(name, BYTES("title")))
        buffer_append_text(into, program);
    else if (bytes_equal(name, BYTES("listen-addr")))
        append_address(config, into);
    else if (bytes_equal(name, BYTES("server-mode")))
        buffer_append_text(into, config->cluster_enabled ? "[cluster]" : "");
    else if (bytes_equal(name, BYTES("port")))
        buffer_append_int(into, config->port);
    else if (bytes_equal(name, BYTES("tls-port")))
        buffer_append_int(into, config->tls_port);
    else if (bytes_equal(name, BYTES("unixsocket")))
        buffer_append_text(into, config->unixsocket);
    else if (bytes_equal(name, BYTES("config-file")))
        buffer_append_text(into, config->file[0] != '\0' ? config->file : "-");
}

static void show_title(const struct face *face, const struct config *config, const char *program)
{
    struct buffer text = { 0 };
    const char *at = config->proc_title_template;
    while (*at != '\0') {
        const char *end = *at == '{' ? strchr(at, '}') : NULL;
        if (end == NULL) {
            buffer_append_byte(&text, *at++);
            continue;
        }
        append_variable(config, program, bytes_of(at + 1, (size_t)(end - at) - 1), &text);
        at = end + 1;
    }
    while (text.size > 0 && text.data[text.size - 1] == ' ') text.size--;
    process_title_set(&face->title, buffer_bytes(&text));
    buffer_fini(&text);
}

static bool show_score(struct face *face, const struct config *config, enum face_role role)
{
    bool is_wanted = config->oom_score_adj != CONFIG_OOM_NO;
    if (!is_wanted && !face->is_scored) return true;
    /* Others may have changed it since the start, as the kubelet does. */
    if (!face->is_scored) face->score_before = process_oom_score();
    int score = config->oom_score_adj == CONFIG_OOM_ABSOLUTE ? 0 : face->score_before;
    if (is_wanted) score += (int)config->oom_score_adj_values.of[role];
    score = MAX(-SCORE_MAX, MIN(score, SCORE_MAX));
    if (!process_set_oom_score(score)) {
        log_warning("Failed to set oom_score_adj to %d", score);
        return false;
    }
    face->is_scored = is_wanted;
    return true;
}

bool face_show(struct face *face, const struct config *config, enum face_role role)
{
    face->role = role;
    show_title(face, config, face->program);
    return show_score(face, config, role);
}
