// hnswlib behind the few commands that `eir-benchmark --scenario vectors` sends, for one client on
// loopback. So both sides get the same data, queries and count of recall, and can take turns.
//
// INFO reports the CPU time of the library's calls as library_cpu_ns, and the benchmark counts only
// that: hnswlib pays for no protocol, no key and no socket. The queries of a pipeline run back to
// back, as in a program that uses the library. COSINE is the inner product of normalized vectors,
// as in hnswlib's own bindings.
#include <algorithm>
#include <arpa/inet.h>
#include <cmath>
#include <fstream>
#include <hnswlib/hnswlib.h>
#include <malloc.h>
#include <memory>
#include <netinet/tcp.h>
#include <poll.h>
#include <sstream>
#include <unistd.h>

namespace {

using Words = std::vector<std::string>;
using std::to_string;

std::vector<std::string> values; // of the keys doc:0, doc:1 ...
std::unique_ptr<hnswlib::SpaceInterface<float>> space;
std::unique_ptr<hnswlib::HierarchicalNSW<float>> graph;
std::vector<float> scratch;
bool is_cosine;
size_t linked_count;
int64_t library_cpu_ns = 1; // 0 would mean that this is an ordinary server

int64_t cpu_ns()
{
    timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
}

const float *vector_of(const std::string &value)
{
    if (value.size() != scratch.size() * sizeof(float)) throw std::runtime_error("wrong dimension");
    memcpy(scratch.data(), value.data(), value.size());
    if (!is_cosine) return scratch.data();
    float square = 0;
    for (float element : scratch) square += element * element;
    float scale = 1 / (std::sqrt(square) + 1e-30f);
    for (float &element : scratch) element *= scale;
    return scratch.data();
}

bool is_building()
{
    return graph && linked_count < values.size();
}

void link_some()
{
    for (int i = 0; i < 16 && is_building(); i++, linked_count++) {
        const float *vector = vector_of(values[linked_count]);
        int64_t before_ns = cpu_ns();
        graph->addPoint(vector, linked_count);
        library_cpu_ns += cpu_ns() - before_ns;
    }
}

const std::string &after(const Words &words, const char *name)
{
    return words.at(std::find(words.begin(), words.end(), name) - words.begin() + 1);
}

std::string bulk(const std::string &text)
{
    return "$" + to_string(text.size()) + "\r\n" + text + "\r\n";
}

void create(const Words &words)
{
    scratch.resize(std::stoul(after(words, "DIM")));
    const std::string &metric = after(words, "DISTANCE_METRIC");
    is_cosine = metric == "COSINE";
    if (metric == "L2")
        space = std::make_unique<hnswlib::L2Space>(scratch.size());
    else
        space = std::make_unique<hnswlib::InnerProductSpace>(scratch.size());
    graph = std::make_unique<hnswlib::HierarchicalNSW<float>>(
        space.get(), values.size(), std::stoul(after(words, "M")),
        std::stoul(after(words, "EF_CONSTRUCTION")));
}

std::string search(const Words &words)
{
    const std::string &query = words.at(2); // *=>[KNN k @v $q EF_RUNTIME n AS distance]
    size_t k = std::stoul(query.substr(query.find("KNN ") + 4));
    graph->setEf(std::stoul(query.substr(query.find("EF_RUNTIME ") + 11)));
    const float *vector = vector_of(after(words, "q"));
    int64_t before_ns = cpu_ns();
    auto rows = graph->searchKnn(vector, k);
    library_cpu_ns += cpu_ns() - before_ns;
    std::string reply = "*" + to_string(1 + 2 * rows.size()) + "\r\n:" + to_string(k) + "\r\n";
    for (; !rows.empty(); rows.pop())
        reply += bulk("doc:" + to_string(rows.top().second)) + "*2\r\n" + bulk("distance") +
                 bulk(to_string(rows.top().first));
    return reply;
}

std::string answer(const Words &words)
{
    const std::string &name = words.at(0);
    if (name == "INFO") {
        struct mallinfo2 heap = mallinfo2();
        return bulk("process_id:" + to_string(getpid()) +
                    "\r\nused_memory:" + to_string(heap.uordblks + heap.hblkhd) +
                    "\r\nlibrary_cpu_ns:" + to_string(library_cpu_ns) + "\r\n");
    }
    if (name == "FT.INFO")
        return "*2\r\n" + bulk("num_docs") + ":" + to_string(linked_count) + "\r\n";
    if (name == "FT.SEARCH" && graph) return search(words);
    if (name == "HSET" && !graph && words.at(1) == "doc:" + to_string(values.size()))
        values.push_back(words.at(3));
    else if (name == "FT.CREATE" && !graph)
        create(words);
    else if (name != "PING" && name != "FT._LIST")
        return "-ERR hnswlib-server serves only --scenario vectors\r\n";
    return "+OK\r\n";
}

// Reads a request that starts at `at`, and moves `at` behind it. Returns false if it is incomplete.
bool parse(const std::string &input, size_t &at, Words &words)
{
    words.clear();
    size_t end = input.find("\r\n", at);
    if (end == std::string::npos) return false;
    if (input[at] != '*') {
        std::istringstream line(input.substr(at, end - at));
        for (std::string word; line >> word;) words.push_back(word);
    }
    for (long left = input[at] == '*' ? atol(&input[at + 1]) : 0; left > 0; left--) {
        size_t head = end + 2;
        if ((end = input.find("\r\n", head)) == std::string::npos) return false;
        size_t start = end + 2, size = strtoul(&input[head + 1], nullptr, 10);
        if ((end = start + size) + 2 > input.size()) return false;
        words.push_back(input.substr(start, size));
    }
    at = end + 2;
    return true;
}

void serve(int client)
{
    static char received[1 << 20];
    std::string input;
    for (;;) {
        pollfd ready = { client, POLLIN, 0 };
        while (is_building() && poll(&ready, 1, 0) == 0) link_some();
        ssize_t size = read(client, received, sizeof(received));
        if (size <= 0) return;
        input.append(received, size);
        std::string output;
        size_t at = 0;
        for (Words words; parse(input, at, words);) output += answer(words);
        input.erase(0, at);
        if (write(client, output.data(), output.size()) != ssize_t(output.size())) return;
    }
}

} // namespace

int main(int argc, char **argv)
{
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons(std::stoi(after(Words(argv, argv + argc), "--port")));
    int listener = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
    setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
    if (bind(listener, reinterpret_cast<sockaddr *>(&address), sizeof(address)) != 0 ||
        listen(listener, 1) != 0) {
        perror("hnswlib-server");
        return 1;
    }
    serve(accept(listener, nullptr, nullptr));
}
