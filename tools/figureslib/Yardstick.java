// Lucene as the yardstick of `tools/figures --text`: one segment, one thread, no query cache.
//
// Arguments: a directory for the index, a file of documents, and the variant. The program indexes
// the documents, and prints the CPU seconds and the index's bytes. Then each line of input holds the
// seconds for which to repeat some queries, a space, and these queries between semicolons. For each
// line it prints the CPU seconds of a query, and then the matches and the answer of every query.
// Documents and queries are the fields of Python's Document and Query, between tabs.
import java.io.*;
import java.lang.management.ManagementFactory;
import java.nio.file.*;
import java.util.*;
import org.apache.lucene.analysis.Analyzer;
import org.apache.lucene.analysis.core.WhitespaceTokenizer;
import org.apache.lucene.analysis.snowball.SnowballFilter;
import org.apache.lucene.document.*;
import org.apache.lucene.index.*;
import org.apache.lucene.search.*;
import org.apache.lucene.store.*;
import org.apache.lucene.util.*;

public class Yardstick {
    static final Sort BY_PRICE = new Sort(new SortField("price", SortField.Type.LONG));
    static final int ALL = Integer.MAX_VALUE; // count all matches, instead of skipping the worse

    record Request(Query query, String result) {}

    // The answer is the total of a search, or the sum of the ten highest counts.
    record Reply(long matches, long answer) {}

    static double cpuSeconds() {
        return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() / 1e9;
    }

    static Analyzer analyzer(boolean hasStems) {
        return new Analyzer() {
            protected TokenStreamComponents createComponents(String field) {
                var words = new WhitespaceTokenizer();
                return new TokenStreamComponents(
                    words, hasStems ? new SnowballFilter(words, "English") : words);
            }
        };
    }

    static void index(Directory directory, Analyzer analyzer, List<String> lines)
        throws IOException {
        var config = new IndexWriterConfig(analyzer).setRAMBufferSizeMB(256)
            .setMergeScheduler(new SerialMergeScheduler())
            .setMergePolicy(new LogDocMergePolicy()); // keeps the order of the documents
        try (var writer = new IndexWriter(directory, config)) {
            for (String line : lines) {
                String[] columns = line.split("\t");
                long price = Long.parseLong(columns[3]);
                var document = new Document();
                document.add(new TextField("text", columns[0], Field.Store.NO));
                document.add(new StringField("tag", columns[1], Field.Store.NO));
                document.add(new SortedDocValuesField("tag", new BytesRef(columns[1])));
                for (String tag : columns[2].split(",")) {
                    document.add(new StringField("tags", tag, Field.Store.NO));
                    document.add(new SortedSetDocValuesField("tags", new BytesRef(tag)));
                }
                document.add(new LongPoint("price", price));
                document.add(new NumericDocValuesField("price", price));
                writer.addDocument(document);
            }
            writer.forceMerge(1);
        }
    }

    static Request parse(QueryBuilder builder, String line) {
        String[] columns = line.split("\t");
        String words = columns[0];
        Query text = words.isEmpty() ? null : switch (columns[1]) {
            case "all" -> builder.createBooleanQuery("text", words, BooleanClause.Occur.MUST);
            case "any" -> builder.createBooleanQuery("text", words, BooleanClause.Occur.SHOULD);
            case "phrase" -> builder.createPhraseQuery("text", words);
            default -> new PrefixQuery(new Term("text", words));
        };
        if (columns[2].isEmpty())
            return new Request(text == null ? new MatchAllDocsQuery() : text, columns[4]);

        var all = new BooleanQuery.Builder();
        if (text != null) all.add(text, BooleanClause.Occur.MUST);
        all.add(new TermQuery(new Term("tag", columns[2])), BooleanClause.Occur.FILTER);
        if (!columns[3].isEmpty()) {
            long[] ends = Arrays.stream(columns[3].split(" ")).mapToLong(Long::parseLong).toArray();
            all.add(new IndexOrDocValuesQuery(
                        LongPoint.newRangeQuery("price", ends[0], ends[1]),
                        NumericDocValuesField.newSlowRangeQuery("price", ends[0], ends[1])),
                    BooleanClause.Occur.FILTER);
        }
        return new Request(all.build(), columns[4]);
    }

    // Counts by the ordinals of the only segment, as Lucene's facet module does.
    static class Counter extends SimpleCollector {
        final SortedSetDocValues several;
        final SortedDocValues single;
        final int[] counts;
        long matches;

        Counter(LeafReader segment, String field) throws IOException {
            several = DocValues.getSortedSet(segment, field);
            single = DocValues.unwrapSingleton(several);
            counts = new int[(int) several.getValueCount()];
        }

        public ScoreMode scoreMode() {
            return ScoreMode.COMPLETE_NO_SCORES;
        }

        public void collect(int document) throws IOException {
            matches++;
            if (single != null) {
                if (single.advanceExact(document)) counts[single.ordValue()]++;
            } else if (several.advanceExact(document)) {
                for (long tag; (tag = several.nextOrd()) != SortedSetDocValues.NO_MORE_ORDS;)
                    counts[(int) tag]++;
            }
        }
    }

    static Reply run(IndexSearcher searcher, Request request) throws IOException {
        if (request.result.startsWith("tag")) {
            var counter = new Counter(searcher.getIndexReader().leaves().get(0).reader(),
                                      request.result);
            searcher.search(request.query, counter);
            int[] counts = counter.counts;
            Arrays.sort(counts);
            return new Reply(counter.matches,
                             Arrays.stream(counts, counts.length - 10, counts.length).sum());
        }
        TopDocsCollector<?> best = request.result.equals("price")
            ? TopFieldCollector.create(BY_PRICE, 10, ALL) : TopScoreDocCollector.create(10, ALL);
        searcher.search(request.query, best);
        long total = best.topDocs().totalHits.value;
        return new Reply(total, total);
    }

    // Repeats all requests for at least so long, and returns the CPU seconds of one.
    static double time(IndexSearcher searcher, List<Request> requests, double seconds)
        throws IOException {
        double start = cpuSeconds();
        long count = 0;
        do {
            for (Request request : requests) run(searcher, request);
            count += requests.size();
        } while (cpuSeconds() - start < seconds);
        return (cpuSeconds() - start) / count;
    }

    public static void main(String[] arguments) throws IOException {
        var directory = new MMapDirectory(Path.of(arguments[0]));
        List<String> documents = Files.readAllLines(Path.of(arguments[1]));
        Analyzer analyzer = analyzer(arguments[2].equals("stems"));
        double start = cpuSeconds();
        index(directory, analyzer, documents);
        long bytes = 0;
        for (String file : directory.listAll()) bytes += directory.fileLength(file);
        System.out.println((cpuSeconds() - start) + " " + bytes);

        var searcher = new IndexSearcher(DirectoryReader.open(directory));
        searcher.setQueryCache(null);
        var builder = new QueryBuilder(analyzer);
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            String[] parts = line.split(" ", 2);
            var requests = Arrays.stream(parts[1].split(";")).map(q -> parse(builder, q)).toList();
            var output = new StringBuilder();
            output.append(time(searcher, requests, Double.parseDouble(parts[0])));
            for (Request request : requests) {
                Reply reply = run(searcher, request);
                output.append(" " + reply.matches + " " + reply.answer);
            }
            System.out.println(output);
        }
    }
}
