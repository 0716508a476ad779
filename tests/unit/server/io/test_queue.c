/* Tests the queue between two threads. */
#include "server/io/queue.h"

#include "lib/unit.h"
#include "os/worker.h"

#define MESSAGE_COUNT 3000

static struct io_message head_of(uint64_t number)
{
    /* The messages have irregular sizes, and a few have the maximum size. */
    size_t size = number % 97 == 0 ? IO_MESSAGE_BYTES : number * 7919 % 5000;
    return (struct io_message){ .connection = number, .type = 1, .size = size };
}

static void *produce(void *context)
{
    for (uint64_t number = 0; number < MESSAGE_COUNT; number++) {
        struct io_message *message = io_queue_add_waiting(context, head_of(number));
        if (message == NULL) return NULL;
        memset(io_message_room(message), (char)number, message->size);
        if (number % 5 == 4) io_queue_publish(context);
    }
    return NULL;
}

TEST_LOOP(all_messages_arrive_in_order_and_no_wake_up_is_lost, 0, 2)
{
    struct loop *loop = loop_create(_i == 0 ? LOOP_EPOLL : LOOP_URING);
    struct io_queue *queue = io_queue_create(loop);
    pthread_t producer = worker_thread("producer", produce, queue);
    for (uint64_t next = 0; next < MESSAGE_COUNT;) {
        struct loop_event events[64];
        (void)loop_wait(loop, io_queue_may_sleep(queue) ? -1 : 0, events, COUNT_OF(events));
        ck_assert(io_queue_look(queue));
        for (const struct io_message *message; (message = io_queue_peek(queue)) != NULL; next++) {
            struct bytes bytes = io_message_bytes(message);
            ck_assert(message->connection == next && bytes.size == head_of(next).size);
            ck_assert(bytes.size == 0 ||
                      (bytes.data[0] == (char)next && bytes.data[bytes.size - 1] == (char)next));
            io_queue_pop(queue);
        }
        io_queue_release(queue);
    }
    pthread_join(producer, NULL);
    io_queue_destroy(queue);
    loop_destroy(loop);
}

TEST(closing_ends_the_wait_of_a_producer)
{
    struct loop *loop = loop_create_small();
    struct io_queue *queue = io_queue_create(loop);
    pthread_t producer = worker_thread("producer", produce, queue);
    io_queue_close(queue);
    pthread_join(producer, NULL); /* the producer has more messages than the queue holds */
    ck_assert(!io_queue_may_sleep(queue));
    ck_assert(!io_queue_look(queue));
    io_queue_destroy(queue);
    loop_destroy(loop);
}

TEST(a_consumer_is_stalled_only_while_it_leaves_old_messages)
{
    struct loop *loop = loop_create_small();
    struct io_queue *queue = io_queue_create(loop);
    ck_assert(!io_queue_is_stalled(queue));
    ck_assert_ptr_nonnull(io_queue_add(queue, head_of(1)));
    io_queue_publish(queue);
    /* The queue is not stalled yet: its message was added after the previous check. */
    ck_assert(!io_queue_is_stalled(queue));
    ck_assert(io_queue_is_stalled(queue));
    ck_assert(io_queue_look(queue));
    ck_assert_ptr_nonnull(io_queue_peek(queue));
    io_queue_pop(queue);
    io_queue_release(queue);
    ck_assert(!io_queue_is_stalled(queue));
    ck_assert(!io_queue_is_stalled(queue));
    io_queue_destroy(queue);
    loop_destroy(loop);
}
