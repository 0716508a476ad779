/* Fuzzes the reader of the cache file of graphs, in a whole node. The input is a file, whose
 * checksums are mostly corrected. The graph is then searched, extended and swept, and each query
 * must return as many rows as it asks for. */
#include "base/digest.h"
#include "lib/c/shell.h"
#include "node/search/graph_cache_file.h"
#include "node/search/search.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define MAGIC_SIZE      13
#define FRAME_HEAD_SIZE 24
#define KEY_COUNT       40

/* The files in the corpus are of this index, and of the vectors that `put` makes from 0 on. */
#define CREATE "FT.CREATE i SCHEMA v VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 3\r\n"

static void correct_checksums(struct buffer *file)
{
    for (size_t at = MAGIC_SIZE; at + FRAME_HEAD_SIZE <= file->size;) {
        uint32_t size;
        memcpy(&size, file->data + at + FRAME_HEAD_SIZE - sizeof(size), sizeof(size));
        size_t end = at + FRAME_HEAD_SIZE + size;
        if (end > file->size) return;
        uint64_t crc = crc64(0, bytes_of(file->data + at + sizeof(crc), end - at - sizeof(crc)));
        memcpy(file->data + at, &crc, sizeof(crc));
        at = end;
    }
}

/* Letters are the bytes of harmless floats. */
static void put(struct shell *shell, int first, int step)
{
    struct buffer lines = { 0 };
    for (int i = 0; i < KEY_COUNT; i += step) {
        int n = first + i;
        buffer_printf(&lines, "HSET k%d v AA%cAAA%cA\r\n", i, 'A' + n % 23, 'A' + n * 7 % 26);
    }
    buffer_append_byte(&lines, '\0');
    (void)shell_ask(shell, 0, lines.data);
    buffer_fini(&lines);
}

static void query(struct shell *shell)
{
    const char *reply =
        shell_ask(shell, 0,
                  "FT.SEARCH i \"*=>[KNN 5 @v $p HYBRID_POLICY BATCHES]\" NOCONTENT "
                  "PARAMS 2 p AAKAAAKA DIALECT 2\r\n");
    ensure(bytes_starts_with(bytes_text(reply), BYTES("*6\r\n:5\r\n")));
}

static void settle(struct shell *shell)
{
    for (int i = 0; graph_cache_file_has_work(shell->node); i++) {
        ensure(i < 1000);
        query(shell);
    }
    query(shell);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    log_set_level(LOG_LEVEL_NOTHING);
    struct buffer file = { 0 };
    buffer_append(&file, bytes_of(data, size));
    if (crc16(buffer_bytes(&file)) % 8 != 0) correct_checksums(&file);
    struct memory_disk *disk = memory_disk_create();
    memory_disk_put(disk, "dump.rdb.graphs", buffer_bytes(&file));
    buffer_fini(&file);

    struct shell shell;
    shell_start(&shell, disk, "appendonly no");
    search_set_graph_minimum(shell.node, 4);
    search_fix_work(shell.node, 500);
    put(&shell, 0, 1);
    ensure(shell_ask(&shell, 0, CREATE)[0] == '+');
    settle(&shell);
    put(&shell, 100, 3);
    settle(&shell);
    shell_kill(&shell);
    memory_disk_destroy(disk);
    return 0;
}
