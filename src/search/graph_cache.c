/* The frames of the cache file. Numbers are little-endian.
 *
 *     file    "EIR GRAPHS 1\n" | frames
 *     frame   u64 CRC-64 of the rest | u64 owner | u32 kind | u32 size | that many bytes
 *
 * The owner is a digest of the database's number and the names of index and field. A graph is one
 * frame with its head, and further ones with its nodes (vector/graph_file.c). */
#include "search/graph_cache.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "search/catalog_internal.h"
#include "search/vector/graph_file.h"

#define MAGIC          BYTES("EIR GRAPHS 1\n")
#define FRAME_SIZE_MAX MIB
#define FRAME_WORK     2000   /* about 128 KB of nodes */
#define READ_WORK      100000 /* of one call of graph_cache_read */
/* A file may have so many slots for each vector, which is more than a sweep leaves. */
#define SLOTS_PER_VECTOR 3

enum cache_frame_kind { FRAME_HEAD, FRAME_NODES };

struct cache_frame {
    uint64_t crc, owner;
    uint32_t kind, size;
};

/* An HNSW field. Its index may be gone by the next step, so it is named and not pointed to. */
struct cached_field {
    uint64_t generation; /* of the index */
    size_t field;
    uint64_t owner;
    /* For the reader. */
    struct vector_options options;
    size_t slot_count_max;
    struct vector_graph *graph; /* owned, or NULL */
    uint32_t checked_count;
};

struct cached_fields {
    struct cached_field *items; /* owned */
    size_t count;
};

static struct cached_field *add_field(struct cached_fields *fields,
                                      const struct catalog_entry *entry, size_t field)
{
    const struct search_definition *definition = entry->definition;
    const uint64_t numbers[] = { entry->db, definition->name.size };
    uint64_t owner = crc64(crc64(0, bytes_of(numbers, sizeof(numbers))), definition->name);
    fields->items = memory_realloc(fields->items, (fields->count + 1) * sizeof(*fields->items));
    fields->items[fields->count] =
        (struct cached_field){ .generation = entry->generation,
                               .field = field,
                               .owner = crc64(owner, definition->fields[field].name),
                               .options = definition->fields[field].vector };
    return &fields->items[fields->count++];
}

static struct catalog_entry *find_entry(const struct search_catalog *catalog,
                                        const struct cached_field *field)
{
    for (size_t i = 0; i < catalog->count; i++)
        if (catalog->entries[i]->generation == field->generation) return catalog->entries[i];
    return NULL;
}

static struct vector_store *store_of(const struct catalog_entry *entry, size_t field)
{
    if (entry == NULL || entry->derived == NULL) return NULL;
    return search_index_vectors(entry->derived->index, field);
}

static bool wants_graph(const struct catalog_entry *entry, size_t field)
{
    const struct search_field *defined = &entry->definition->fields[field];
    if (defined->type != FIELD_VECTOR || !defined->vector.is_hnsw) return false;
    /* An index that has no key and no backfill has no use for one. */
    if (entry->derived == NULL) return entry->backfill != NULL;
    return vector_store_wants_graph(store_of(entry, field));
}

static uint64_t crc_of(const struct cache_frame *frame, struct bytes payload)
{
    return crc64(crc64(0, bytes_of(&frame->owner, sizeof(*frame) - sizeof(frame->crc))), payload);
}

/* ---- Writing ---- */

struct graph_cache_writer {
    struct cached_fields fields;
    size_t at; /* the field that is being written */
    bool has_magic, has_head;
    uint32_t cursor;
};

struct graph_cache_writer *graph_cache_writer_create(const struct search_catalog *catalog)
{
    struct cached_fields fields = { 0 };
    for (size_t i = 0; i < catalog->count; i++) {
        const struct catalog_entry *entry = catalog->entries[i];
        for (size_t field = 0; field < entry->definition->field_count; field++) {
            const struct vector_store *store = store_of(entry, field);
            if (store != NULL && vector_store_graph(store) != NULL)
                add_field(&fields, entry, field);
        }
    }
    if (fields.count == 0) return NULL;
    struct graph_cache_writer *writer = memory_alloc_zero(sizeof(*writer));
    writer->fields = fields;
    return writer;
}

void graph_cache_writer_destroy(struct graph_cache_writer *writer)
{
    if (writer == NULL) return;
    memory_free(writer->fields.items);
    memory_free(writer);
}

/* True: that was the graph's last frame. */
static bool write_frame(struct graph_cache_writer *writer, const struct vector_graph *graph,
                        struct buffer *into)
{
    struct cache_frame frame = { .owner = writer->fields.items[writer->at].owner,
                                 .kind = writer->has_head ? FRAME_NODES : FRAME_HEAD };
    size_t start = into->size;
    buffer_append(into, bytes_of(&frame, sizeof(frame)));
    bool is_last = false;
    if (writer->has_head)
        is_last = graph_write_nodes(graph, &writer->cursor, into, &(int64_t){ FRAME_WORK });
    else
        graph_write_head(graph, into);
    writer->has_head = true;

    struct bytes payload = bytes_from(buffer_bytes(into), start + sizeof(frame));
    ensure(payload.size <= FRAME_SIZE_MAX);
    frame.size = (uint32_t)payload.size;
    frame.crc = crc_of(&frame, payload);
    memcpy(into->data + start, &frame, sizeof(frame));
    return is_last;
}

bool graph_cache_write(struct graph_cache_writer *writer, const struct search_catalog *catalog,
                       struct buffer *into)
{
    ensure(catalog->graph_mode == GRAPHS_HOLD);
    if (writer->at == writer->fields.count) return false;
    if (!writer->has_magic) buffer_append(into, MAGIC);
    writer->has_magic = true;
    const struct cached_field *field = &writer->fields.items[writer->at];
    /* The graph of a dropped index stays incomplete, and no reader takes it. */
    const struct vector_store *store = store_of(find_entry(catalog, field), field->field);
    if (store == NULL || write_frame(writer, vector_store_graph(store), into)) {
        writer->at++;
        writer->has_head = false;
        writer->cursor = 0;
    }
    return true;
}

/* ---- Reading ---- */

struct graph_cache_reader {
    struct cached_fields fields;
    struct hash_key hash_key;
    uint64_t offset;
    struct buffer payload;
    struct cached_field *current; /* borrowed; the one whose graph is incomplete, or NULL */
    /* Until an index has them, the graphs do not count towards maxmemory. */
    size_t uncounted_bytes;
};

/* A hash has one vector for a field. A JSON document has at most one for so many bytes. */
static size_t vector_count_max(const struct catalog_entry *entry, size_t field)
{
    size_t key_count = keyspace_count(entry->catalog->keyspace, entry->db);
    if (!entry->definition->is_json || key_count == 0) return key_count;
    return memory_used() / entry->definition->fields[field].vector.dimension;
}

struct graph_cache_reader *graph_cache_reader_create(const struct search_catalog *catalog,
                                                     uint64_t generation)
{
    struct cached_fields fields = { 0 };
    for (size_t i = 0; i < catalog->count; i++) {
        const struct catalog_entry *entry = catalog->entries[i];
        if (entry->generation <= generation) continue;
        for (size_t field = 0; field < entry->definition->field_count; field++) {
            if (!wants_graph(entry, field)) continue;
            size_t slot_count_max = SLOTS_PER_VECTOR * vector_count_max(entry, field);
            if (slot_count_max >= catalog->graph_vectors_min)
                add_field(&fields, entry, field)->slot_count_max = slot_count_max;
        }
    }
    if (fields.count == 0) return NULL;
    struct graph_cache_reader *reader = memory_alloc_zero(sizeof(*reader));
    reader->fields = fields;
    reader->hash_key = keyspace_value_rules(catalog->keyspace)->hash_key;
    return reader;
}

void graph_cache_reader_destroy(void *context)
{
    struct graph_cache_reader *reader = context;
    for (size_t i = 0; i < reader->fields.count; i++) graph_destroy(reader->fields.items[i].graph);
    memory_waits_now(MEMORY_INDEXES, &reader->uncounted_bytes, 0);
    memory_free(reader->fields.items);
    buffer_fini(&reader->payload);
    memory_free(reader);
}

static void account(struct graph_cache_reader *reader)
{
    size_t bytes = 0;
    for (size_t i = 0; i < reader->fields.count; i++)
        if (reader->fields.items[i].graph != NULL)
            bytes += graph_stats(reader->fields.items[i].graph).bytes;
    memory_waits_now(MEMORY_INDEXES, &reader->uncounted_bytes, bytes);
}

static void drop_current(struct graph_cache_reader *reader)
{
    if (reader->current == NULL) return;
    graph_destroy(reader->current->graph);
    reader->current->graph = NULL;
    reader->current = NULL;
}

/* Reads `size` bytes to the payload. At the end of the file it has fewer. */
static enum err read_next(struct graph_cache_reader *reader, struct file *file, size_t size)
{
    struct buffer *payload = &reader->payload;
    buffer_clear(payload);
    buffer_reserve(payload, size);
    for (size_t got; payload->size < size; payload->size += got, reader->offset += got) {
        enum err err = file_read(file, reader->offset, payload->data + payload->size,
                                 size - payload->size, &got);
        if (err) return err;
        if (got == 0) return ERR_TRUNCATED;
    }
    return ERR_NONE;
}

static struct cached_field *find_waiting(const struct graph_cache_reader *reader, uint64_t owner)
{
    for (size_t i = 0; i < reader->fields.count; i++) {
        struct cached_field *field = &reader->fields.items[i];
        if (field->owner == owner && field->graph == NULL) return field;
    }
    return NULL;
}

static enum err read_frame(struct graph_cache_reader *reader, struct file *file,
                           const struct cache_frame *frame, int64_t *work)
{
    if (frame->size > FRAME_SIZE_MAX || frame->kind > FRAME_NODES) return ERR_MALFORMED;
    if (frame->kind == FRAME_HEAD) {
        drop_current(reader);
        reader->current = find_waiting(reader, frame->owner);
    }
    struct cached_field *field = reader->current;
    *work -= 200 + (int64_t)reader->fields.count;
    if (field == NULL) {
        reader->offset += frame->size;
        return ERR_NONE;
    }
    enum err err = read_next(reader, file, frame->size);
    if (err) return err;
    struct bytes payload = buffer_bytes(&reader->payload);
    if (crc_of(frame, payload) != frame->crc || frame->owner != field->owner) return ERR_CHECKSUM;
    *work -= (int64_t)payload.size / 16;
    if (frame->kind == FRAME_NODES)
        return graph_read_nodes(field->graph, payload) ? ERR_NONE : ERR_MALFORMED;
    /* A head that does not fit is no damage: the index may have other options by now. */
    field->graph = graph_create(&field->options);
    if (!graph_read_head(field->graph, payload, field->slot_count_max, &reader->hash_key))
        drop_current(reader);
    return ERR_NONE;
}

/* False: the file has ended, or `*err` is set. */
static bool read_step(struct graph_cache_reader *reader, struct file *file, int64_t *work,
                      enum err *err)
{
    struct cached_field *field = reader->current;
    if (field != NULL && graph_has_all_nodes(field->graph)) {
        if (graph_check_links(field->graph, &field->checked_count, work)) reader->current = NULL;
        return true;
    }
    if (reader->offset == 0) {
        *err = read_next(reader, file, MAGIC.size);
        if (!*err && !bytes_equal(buffer_bytes(&reader->payload), MAGIC)) *err = ERR_MALFORMED;
        return !*err;
    }
    struct cache_frame frame;
    *err = read_next(reader, file, sizeof(frame));
    if (*err == ERR_TRUNCATED && reader->payload.size == 0 && field == NULL) {
        *err = ERR_NONE;
        return false;
    }
    if (*err) return false;
    memcpy(&frame, reader->payload.data, sizeof(frame));
    *err = read_frame(reader, file, &frame, work);
    return !*err;
}

bool graph_cache_read(struct graph_cache_reader *reader, struct file *file, uint64_t *size,
                      enum err *err)
{
    uint64_t start = reader->offset;
    bool has_more = true;
    *err = ERR_NONE;
    for (int64_t work = READ_WORK; has_more && work > 0; account(reader))
        has_more = read_step(reader, file, &work, err);
    *size += reader->offset - start;
    return has_more;
}

uint64_t graph_cache_deliver(struct graph_cache_reader *reader, struct search_catalog *catalog)
{
    uint64_t node_count = 0;
    for (size_t i = 0; i < reader->fields.count; i++) {
        struct cached_field *field = &reader->fields.items[i];
        if (field->graph == NULL || field == reader->current) continue;
        struct catalog_entry *entry = find_entry(catalog, field);
        if (entry == NULL || !wants_graph(entry, field->field)) continue;
        struct vector_store *store =
            search_index_vectors(catalog_derive(entry)->index, field->field);
        node_count += graph_stats(field->graph).node_count;
        vector_store_set_graph(store, field->graph);
        field->graph = NULL;
        upkeep_account(entry);
    }
    account(reader);
    return node_count;
}
