// driver answers the queries of "bench vectors" with hnswlib, on one thread.
//
//     driver DIM VECTORS QUERIES K M EF_CONSTRUCTION
//
// It reads the vectors and then the queries from standard input, as float32. After that, each uint32 on standard input is a value of ef.
// For each, it writes the positions of the K nearest vectors of all queries, as uint32.
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include <hnswlib/hnswlib.h>

template <typename T> static bool receive(T *to, size_t count) { return fread(to, sizeof(T), count, stdin) == count; }

int main(int argc, char **argv) {
    if (argc != 7) return 2;
    auto argument = [&](int i) { return std::stoul(argv[i]); };
    const size_t dim = argument(1), vectors = argument(2), queries = argument(3), k = argument(4);
    hnswlib::L2Space space(dim);
    hnswlib::HierarchicalNSW<float> index(&space, vectors, argument(5), argument(6));

    std::vector<float> data(queries * dim);
    for (size_t i = 0; i < vectors; i++) {
        if (!receive(data.data(), dim)) return 1;
        index.addPoint(data.data(), i);
    }
    if (!receive(data.data(), data.size())) return 1;

    for (uint32_t ef; receive(&ef, 1);) {
        index.setEf(ef);
        std::vector<uint32_t> found(queries * k, UINT32_MAX);
        for (size_t q = 0; q < queries; q++) {
            for (auto nearest = index.searchKnn(&data[q * dim], k); !nearest.empty(); nearest.pop()) {
                found[q * k + nearest.size() - 1] = nearest.top().second;
            }
        }
        if (fwrite(found.data(), sizeof(uint32_t), found.size(), stdout) != found.size() || fflush(stdout) != 0) return 1;
    }
}
