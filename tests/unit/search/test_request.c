/* Parsing the queries and options of FT.SEARCH. */
#include "base/memory.h"
#include "search/query/request.h"
#include "spoken.h"
#include <stdio.h>

#define SCHEMA                                                                                     \
    "i SCHEMA t TEXT u TEXT NOSTEM INDEXEMPTY off TEXT NOINDEX g TAG c TAG CASESENSITIVE "         \
    "INDEXEMPTY n NUMERIC a.b NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 "      \
    "p GEO INDEXMISSING"
/* Four letters are one finite float. */
#define VECTOR "PARAMS 2 q abcd"
#define D1     "VERBATIM DIALECT 1"
#define D2     "VERBATIM DIALECT 2"

static struct search_definition *definition;
static struct search_request *request;
static struct search_error error;
static struct buffer text;

static void set_up(void)
{
    definition = spoken_define(BYTES(SCHEMA), &error);
    ck_assert_ptr_nonnull(definition);
}

static void tear_down(void)
{
    search_request_destroy(request);
    request = NULL;
    search_definition_destroy(definition);
    buffer_fini(&text);
}

TEST_FIXTURE(set_up, tear_down);

static bool parse_bytes(struct bytes query, struct bytes options, unsigned default_dialect)
{
    struct spoken spoken = { .argv = { query }, .argc = 1 };
    spoken_add(&spoken, options);
    search_request_destroy(request);
    error.text[0] = 0;
    request = search_request_create(definition, spoken.argv, spoken.argc, default_dialect, &error);
    return request != NULL;
}

static void parse(const char *query, const char *options)
{
    bool is_parsed = parse_bytes(bytes_text(query), bytes_text(options), 0);
    ck_assert_msg(is_parsed, "%s: %s", query, error.text);
}

static void expect_error(struct bytes query, struct bytes options, const char *reason)
{
    ck_assert_msg(!parse_bytes(query, options, 0), "no error '%s'", reason);
    ck_assert_msg(strstr(error.text, reason) != NULL, "'%s' lacks '%s'", error.text, reason);
}

/* A word is shown with its stem after a slash, and with its field unless it is sought in both. */
/* An exclusive bound shows as its remainder. */
static void show_range(const struct query_node *node)
{
    buffer_printf(&text, "[%.17g", node->min.real);
    if (node->min.remainder != 0) buffer_printf(&text, "%+d", node->min.remainder);
    buffer_printf(&text, " %.17g", node->max.real);
    if (node->max.remainder != 0) buffer_printf(&text, "%+d", node->max.remainder);
    buffer_append_byte(&text, ']');
}

static void show_term(const struct query_node *node)
{
    static const char *const fields[] = { "?", "t:", "u:", "" };
    if (node->kind == QUERY_WORD) buffer_append_text(&text, fields[node->text_fields.bits[0]]);
    buffer_append_text(&text, node->kind == QUERY_TAG ? "{" : "");
    if (node->match == MATCH_SUFFIX || node->match == MATCH_INFIX) buffer_append_text(&text, "..");
    if (node->match == MATCH_PATTERN) buffer_append_text(&text, "w:");
    buffer_append(&text, node->text);
    if (node->match == MATCH_FUZZY) buffer_printf(&text, "~%d", node->edit_count);
    if (node->match == MATCH_PREFIX || node->match == MATCH_INFIX) buffer_append_text(&text, "..");
    if (node->stem.size > 0) buffer_printf(&text, "/%.*s", (int)node->stem.size, node->stem.data);
    buffer_append_text(&text, node->kind == QUERY_TAG ? "}" : "");
}

static void show(const struct query_node *node)
{
    static const char *const names[] = {
        "all", "none", "and", "or", "not", "phrase", [QUERY_OPTIONAL] = "maybe", "missing"
    };
    if (node->kind == QUERY_WORD || node->kind == QUERY_TAG)
        show_term(node);
    else if (node->kind == QUERY_RANGE)
        show_range(node);
    else if (node->kind == QUERY_VECTOR_RANGE)
        buffer_printf(&text, "within %g", node->radius);
    else if (node->kind == QUERY_RADIUS)
        buffer_printf(&text, "%g m from %g %g", node->circle->shape.radius_m,
                      node->circle->shape.center.longitude, node->circle->shape.center.latitude);
    else
        buffer_append_text(&text, names[node->kind]);
    if (node->kind == QUERY_AND && node->proximity.slop != QUERY_ANY_SLOP)
        buffer_printf(&text, "%u", node->proximity.slop);
    if (node->kind == QUERY_AND && node->proximity.is_in_order) buffer_append_text(&text, ">");
    if (node->weight != 1) buffer_printf(&text, "^%g", node->weight);

    for (const struct query_node *child = node->first_child; child != NULL; child = child->next) {
        buffer_append_text(&text, child == node->first_child ? "(" : ",");
        show(child);
        if (child->next == NULL) buffer_append_text(&text, ")");
    }
}

static void expect_tree(const char *expected)
{
    buffer_clear(&text);
    show(request->query);
    buffer_append_byte(&text, 0);
    ck_assert_str_eq(text.data, expected);
}

/* Each row has a query, its options, and the tree or a part of the error. */
static const char *const trees[][3] = {
    { "", "", "none" },
    { " * ", "", "all" },
    { "(*) (@g:{x})", "", "and(all,{x})" },
    { "Walking", "", "walking/walk" },
    { "häuser", "LANGUAGE german", "hauser/haus" },
    { "@u:walking", "", "u:walking" },
    { "@t|u:walking", "", "walking/walk" },
    { "walking the", "INFIELDS 1 u", "u:walking" },
    { "@t:x", "INFIELDS 1 u", "none" },
    { "x the -of (it|is) y", D2, "and(x,y)" },
    { "-the", D2, "none" },
    { "x, y.z! b's c's", D2, "and(x,phrase(y,z),b,s,c,s)" },
    { "x\\-y x -y x-(z) 3.14 007", D2, "and(phrase(x,y),x,not(y),x,not(z),phrase(3,14),007)" },
    { "/x/y\\.z 7/24", D2, "and(phrase(x,y,z),phrase(7,24))" },
    { "x-y -x-1.5-z 1-2*", D2, "and(phrase(x,y),not(phrase(x,1,5,z)),and0>(1,2..))" },
    { "x>y<z “p” - — q", D2, "and(x,y,z,p,q)" },
    { "-x\u00a0y @t:p\u3000q", D2, "and(not(x),y,t:p,q)" },
    { "-info -5x", D2, "and(not(info),not(5x))" },
    { "Xy* *xy *xy* the* \"x y\"*", "", "and(xy..,..xy,..xy..,the..,and0>(x,y..))" },
    { "\"Walking the-dog\" \"runs\" \"the\"", "", "and(phrase(walking,the,dog),runs,the)" },
    { "@t:the -@t:(it | \"is\") x -\"to be\"", D2,
      "and(t:the,not(or(t:it,t:is)),x,not(phrase(to,be)))" },
    { "x @t:$p \"?\" @t:(y $p) $p", D2 " PARAMS 2 p ?", "and(x,none,none,and(t:y,none),none)" },
    { "@u:\"\"", D2, "u:" },
    { "~x y", D2, "and(maybe(x),y)" },
    { "(x)=>{$weight: 2; $inorder: false;} y", D2, "and(x^2,y)" },
    { "%Walking% %%the%% @t:%%% $p %%%", "PARAMS 2 p X*", "and(walking~1,the~2,t:x~3/x)" },
    { "%x%%y%", D1, "and(x~1,y~1)" },
    { "w'X?\\**' w'$p' w'$p*' w''", "PARAMS 2 p y*", "and(w:x?\\**,w:y*,w:$p*,none)" },
    { "@g:{ w'R?d *' | x} @c:{w'R*'}", D2, "and(or({w:r?d *},{x}),{w:R*})" },
    { "w'x'", D1, "and(w,x)" },
    { "x y", D2 " SLOP 2 INORDER", "and2>(x,y)" },
    { "(x y)=>{$slop: -1; $inorder: true} z", D2 " SLOP 0", "and0(and>(x,y),z)" },
    { "x y z*", D1 " SLOP 1", "and1(x,y,z..)" },
    { "x ismissing(@p) -ISMISSING( @p )", D1, "and(x,missing,not(missing))" },
    { "ismissing | @g:{x} | ismissing(@p)", D1, "or(ismissing,{x},missing)" },
    { "@p:[-2.5 48 3 KM] @p:[$a -$a $a $u]", "PARAMS 4 a 1 u mi",
      "and(3000 m from -2.5 48,1609.34 m from 1 -1)" },
    { "*", "GEOFILTER p 1 2 10 ft", "and(3.048 m from 1 2,all)" },

    { "@g : { Red   Oak | the | \"A|b\" | x\\-y | user-1 | d\\ r* | *e }", D2,
      "or({red   oak},{the},{a|b},{x-y},{user-1},{d r..},{..e})" },
    { "@c:{Oak | \"\" | a\\b}", D2, "or({Oak},{},{a\\b})" },
    { "@g:{$p | $p*} $p", "VERBATIM PARAMS 2 p X|y)*", "and(or({x|y)*},{x|y)*..}),phrase(x,y))" },
    { "@c:{a/b.c* | 1e-2f-3 | A@b.org | k:v,w | -x | a*b | it's \"x\" | $5.00 | a$b | x\\ }", "",
      "or({a/b.c..},{1e-2f-3},{A@b.org},{k:v,w},{-x},{a*b},{it's \"x\"},{$5.00},{a$b},{x})" },
    { "@c:{'a b' | *\"a}\"* | user:$p | *$p | a\\* | a\\\\*}", "PARAMS 2 p X",
      "or({a b},{..a}..},{user:X},{..X},{a*},{a\\..})" },
    { "@g:({x}|{y|z}) @a.b:[1 2] @a.b<=3", "", "and(or({x},{y},{z}),[1 2],[-inf 3])" },
    { "@g:{x} | y z* p", D1, "and(or({x},{y z..}),p)" },
    { "((w | x) | (y | (z | p))) (q (r (s)=>{$weight: 2} (u v)=>{$slop: 1}))", D2,
      "and(or(w,x,y,z,p),and(q,r,s^2,and1(u,v)))" },
    { "$p", "VERBATIM PARAMS 4 p $q q x", "q" },

    { "@n:[-inf +INF] @n:[.5,1e2] @a\\.b:[3]", D2, "and([-inf inf],[0.5 100],[3 3])" },
    { "@n:[(1 (2]", D2, "[1+1 2-1]" },
    { "@n:[2 1] @n:[(1 1] @n>inf", D2, "and([2 1],[1+1 1],[inf+1 inf])" },
    { "@n==1 @n != 2 @n<=-3 @n>1", D2, "and([1 1],not([2 2]),[-inf -3],[1+1 inf])" },
    { "@n:[-$a $b]", "PARAMS 4 a 5 b (2", "[-5 2-1]" },
    { "*", "FILTER n 1 2 FILTER n 0 inf", "and([1 2],[0 inf],all)" },

    { "@g:{x} @n:[1 2] =>[KNN 2 @v $q]", VECTOR, "and({x},[1 2])" },
    { "(-@g:{x} @n:[1 2])=>[KNN 2 @v $q]", VECTOR, "and(not({x}),[1 2])" },
    { "(-(@g:{x} | @g:{y}) | @n:[1 2])=>[KNN 2 @v $q]", VECTOR, "or(not(or({x},{y})),[1 2])" },
    { "-@v:[vector_range 0.5 $q]", VECTOR, "not(within 0.5)" },
    { "~@v:[VECTOR_RANGE 1 $q]=>{$yield_distance_as: d}", VECTOR, "maybe(within 1)" },

    { "(@t:'x y') z", "VERBATIM", "and(and(t:x,t:y),z)" },
    { "it's x's", "VERBATIM", "and(s,x,s)" },
    { "@t:'x y' z", D1, "and(t:x,t:y,t:z)" },
    { "@t:'x y' z", D2, "and(phrase(t:x,t:y),z)" },
};

TEST_LOOP(a_query_becomes_its_tree, 0, COUNT_OF(trees))
{
    parse(trees[_i][0], trees[_i][1]);
    expect_tree(trees[_i][2]);
}

/* Each row has a query, the value of $q, and the tree. */
static const char *const typed[][3] = {
    { "$q", "The Wi-Fi of (x) | @t:{y}*", "and(phrase(wi,fi),x,phrase(t,y))" },
    { "$q", "state-of-the-art 3.0 C:\\dir\\_x",
      "and(phrase(state,of,the,art),phrase(3,0),phrase(c,dir,_x))" },
    { "$q", "to be", "none" },
    { "@t:$q", "to be", "and(t:to,t:be)" },
    { "x $q", "the", "x" },
    { "x @t:$q", "", "and(x,none)" },
    { "@u:$q", "", "u:" },
    { "@g:{$q}", "", "{}" },
    { "$q*", "lord of th", "and(lord,th..)" },
    { "$q*", "lord of the ", "and(lord,maybe(the..))" },
    { "$q*", "of the", "the.." },
    { "*$q", "the lord", "lord" },
    { "@t:$q*", "lord the", "and(t:lord,t:the..)" },
    { "\"$q\" \"$p\"", "to be\\_x", "and(phrase(to,be,_x),p)" },
    { "x @t:\"$q\"", "", "and(x,none)" },
    { "$q*", "fast wi-f", "and(fast,and0>(wi,f..))" },
    { "*$q*", "x y z", "and(..x,y,z..)" },
    { "%%$q%%", "the x y-z", "and(x~2,and0>(y~2,z~2))" },
    { "$q=>{$operator: or}", "the x y-z", "or(x,phrase(y,z))" },
    { "@t:($q*)=>{$weight: 2; $operator: OR}", "x y", "or^2(t:x,t:y..)" },
    { "@g:{x} %$q%=>{$operator: or}", "x y", "and({x},or(x~1,y~1))" },
    { "$q=>{$operator: or}", "y-z", "phrase(y,z)" },
    { "x $q=>{$operator: or}", "of the", "x" },
    { "$q=>{$operator: and; $slop: 1}", "x y", "and1(x,y)" },
    { "$q", "東京都 京", "and(phrase(東京,京都),京)" },
    { "$q", "北京，上海、x-y", "and(北京,上海,phrase(x,y))" },
    { "%$q%", "東京都", "phrase(東京,京都)" },
    { "$q=>{$operator: or}", "x東京都", "or(x,東京,京都)" },
};

TEST_LOOP(a_parameter_is_cut_like_a_document, 0, COUNT_OF(typed))
{
    const struct bytes argv[] = {
        bytes_text(typed[_i][0]), BYTES("VERBATIM"), BYTES("PARAMS"), BYTES("2"), BYTES("q"),
        bytes_text(typed[_i][1])
    };
    request = search_request_create(definition, argv, COUNT_OF(argv), 0, &error);
    ck_assert_msg(request != NULL, "%s: %s", typed[_i][0], error.text);
    expect_tree(typed[_i][2]);
}

#define REFUSED NULL

/* Each row has a query, its tree in dialect 1, that in dialect 2, and that without a dialect. */
static const char *const dialects[][4] = {
    { "w x | y z", "or(and(w,x),and(y,z))", "or(and(w,x),and(y,z))", "or(and(w,x),and(y,z))" },
    { "-x -y", "and(not(x),not(y))", "and(not(x),not(y))", "and(not(x),not(y))" },
    { "@t:x @u:y", "and(t:x,u:y)", "and(t:x,u:y)", "and(t:x,u:y)" },
    { "@t:-x @u:y", "and(not(t:x),u:y)", "and(not(t:x),u:y)", "and(not(t:x),u:y)" },
    { "(-x) (y | z)", "and(not(x),or(y,z))", "and(not(x),or(y,z))", "and(not(x),or(y,z))" },
    { "@t:x | @t:y | @g:{z}", "or(t:x,or(t:y,{z}))", "or(t:x,t:y,{z})", "or(t:x,t:y,{z})" },
    { "@t:x y", "and(t:x,t:y)", "and(t:x,y)", "and(t:x,t:y)" },
    { "@t:x | y", "or(t:x,t:y)", "or(t:x,y)", "or(t:x,t:y)" },
    { "@g:{x} @t:y|z", "and({x},or(t:y,t:z))", "or(and({x},t:y),z)", "and({x},or(t:y,t:z))" },
    { "@t:\"x\" y* -z", "and(and(t:x,t:y..),not(z))", "and(t:x,y..,not(z))",
      "and(and(t:x,t:y..),not(z))" },
    { "-x y", "not(and(x,y))", "and(not(x),y)", REFUSED },
    { "~x y", "maybe(and(x,y))", "and(maybe(x),y)", REFUSED },
    { "-x | y", "not(or(x,y))", "or(not(x),y)", REFUSED },
    { "-@g:{x} @n:[0 7]", "not(and({x},[0 7]))", "and(not({x}),[0 7])", REFUSED },
    { "@g:{x} y | z", "and({x},or(y,z))", "or(and({x},y),z)", REFUSED },
    { "x y* | z", "and(x,or(y..,z))", "or(and(x,y..),z)", REFUSED },
    { "@g:{x} | y", "or({x},{y})", "or({x},y)", REFUSED },
    { "@t:(x) y", "and(t:x,t:y)", "and(t:x,y)", REFUSED },
    { "@t:x | @u:y", "or(t:x,none)", "or(t:x,u:y)", REFUSED },
    { "x y=>{$weight: 2}", "and^2(x,y)", "and(x,y^2)", REFUSED },
};

TEST_LOOP(the_query_or_the_configuration_chooses_the_precedence, 0, COUNT_OF(dialects))
{
    struct bytes query = bytes_text(dialects[_i][0]);
    for (unsigned dialect = 1; dialect <= 2; dialect++) {
        ck_assert(parse_bytes(query, BYTES("VERBATIM"), dialect));
        expect_tree(dialects[_i][dialect]);
        ck_assert(parse_bytes(query, dialect == 1 ? BYTES(D1) : BYTES(D2), 3 - dialect));
        expect_tree(dialects[_i][dialect]);
    }
    if (dialects[_i][3] == REFUSED) {
        expect_error(query, BYTES(""), "DIALECT 2 or brackets, or set search-default-dialect");
    } else {
        parse(dialects[_i][0], "VERBATIM");
        expect_tree(dialects[_i][3]);
    }
}

TEST(single_quotes_behind_a_field_are_brackets_if_the_configuration_chooses_dialect_2)
{
    ck_assert(parse_bytes(BYTES("@t:'x y' z"), BYTES("VERBATIM"), 2));
    expect_tree("and(and(t:x,t:y),z)");
}

/* Each row has a query, its options, and a part of the error. */
static const char *const misfits[][3] = {
    { "-@oak:{x}", "", "Unknown field `oak` at offset 1" },
    { "x | @t|oak:y", "", "Unknown field `oak` at offset 7" },
    { "-ismissing(@oak)", "", "Unknown field `oak`" },
    { "@oak>1", "", "Unknown field `oak`" },
    { "-@g:x", "", "Expected a TEXT field, but `g` is a TAG field" },
    { "-@g:[-inf inf]", "", "Expected a NUMERIC field, but `g` is a TAG field" },
    { "@t:{x}", "", "Expected a TAG field, but `t` is a TEXT field" },
    { "@n:[1 2 3 m]", "", "Expected a GEO field, but `n` is a NUMERIC field" },
    { "-@off:x", "", "The TEXT field `off` has NOINDEX" },
    { "x", "INFIELDS 1 off", "INFIELDS: The TEXT field `off` has NOINDEX" },
    { "x", "INFIELDS 1 g", "INFIELDS: Expected a TEXT field, but `g` is a TAG field" },
    { "*", "FILTER oak 1 2", "FILTER: Unknown field `oak`" },
    { "*", "FILTER t 1 2", "FILTER: Expected a NUMERIC field, but `t` is a TEXT field" },
    { "*", "GEOFILTER n 1 2 3 m", "GEOFILTER: Expected a GEO field, but `n` is a NUMERIC field" },
};

TEST_LOOP(a_clause_must_fit_its_field_in_every_dialect, 0, 5 * COUNT_OF(misfits))
{
    const char *const *row = misfits[_i / 5];
    ck_assert(!parse_bytes(bytes_text(row[0]), bytes_text(row[1]), (unsigned)_i % 5));
    ck_assert_msg(strstr(error.text, row[2]) != NULL, "'%s' lacks '%s'", error.text, row[2]);
    buffer_printf(&text, "DIALECT %d%s%s", 1 + _i % 4, row[1][0] != 0 ? " " : "", row[1]);
    expect_error(bytes_text(row[0]), buffer_bytes(&text), row[2]);
}

static const char *const errors[][3] = {
    { "x || y", "", "Syntax error at offset 3 near | y" },
    { "(x y", "", "Syntax error at offset 4: the query ends too early" },
    { "x)\r\n", "", "Syntax error at offset 1 near )??" },
    { "x *", "", "Syntax error at offset 2" },
    { "\"x y", "", "Syntax error at offset 0" },
    { "@g:{x-y", "", "Syntax error at offset 7" },
    { "@g:{x | *}", "", "Syntax error at offset 9" },
    { "@g:{$p}", "", "No such parameter `p`" },
    { "@g:({x} y)", "", "Syntax error at offset 8" },
    { "-@t:$p", "PARAMS 2 p ?", "A negated clause has no word" },
    { "x -\"?\"", "", "A negated clause has no word" },
    { "-@t:x", "INFIELDS 1 u", "A negated clause has no field within INFIELDS" },
    { "@t:(x -@u:y)", "", "A negated clause has no field" },
    { "(@g:{x} $p)=>{$operator: or}", "PARAMS 2 p y", "$operator must follow one parameter" },
    { "(-$p)=>{$operator: or}", "PARAMS 2 p y", "$operator must follow one parameter" },
    { "$p=>{$operator: xor}", "PARAMS 2 p y", "`and` or `or`" },
    { "@t:? @g:{x}", "", "a TEXT field has no word" },
    { "@t: (@n:[1 2])", D1, "a TEXT field has no word" },
    { "(@g:{x} y|z)=>[KNN 2 @v $q]", VECTOR, "Ambiguous query" },
    { "z 'x y'", "", "Ambiguous query: single quotes" },
    { "@g:{}", "", "Syntax error at offset 4" },
    { "@n:[1 nan]", "", "Syntax error at offset 6" },
    { "@n:[1 2 3]", "", "Syntax error: three values" },
    { "@$f:x", "PARAMS 2 f t", "Syntax error at offset 1" },
    { "@t:(@u:x)", D2, "Syntax error at offset 4" },
    { "@g:{\"\"}", "", "INDEXEMPTY" },
    { "@t:\"\"", "", "INDEXEMPTY" },
    { "x $p", "PARAMS 2 P y", "No such parameter `p` at offset 2" },
    { "@n:[$p 1]", "PARAMS 2 p x", "`x` is no number" },
    { "x=>{$oak: 1}", "", "Invalid attribute `oak` at offset 4" },
    { "x=>{$yield_distance_as: d}", "", "Invalid attribute" },

    { "%x", "", "Syntax error at offset 2" },
    { "%%x% y", "", "Syntax error at offset 5" },
    { "%%%%x%%%%", "", "Syntax error at offset 3" },
    { "w'$p'", "", "No such parameter `p`" },
    { "ismissing(@g)", "", "INDEXMISSING" },
    { "ismissing(p)", "", "Syntax error at offset 10" },
    { "(x y)=>{$slop: -2}", "", "expected a count" },
    { "(x y)=>{$inorder: yes}", "", "true or false" },
    { "x=>{$weight: inf}", "", "finite" },
    { "x=>{$phonetic: true}", "", "$phonetic" },
    { "@p:[1 2 3 yd]", "", "Invalid GeoFilter unit" },
    { "@p:[1 86 3 m]", "", "Invalid GeoFilter lat/lon" },
    { "@p:[1 2 0 m]", "", "Invalid GeoFilter radius" },
    { "*", "GEOFILTER p 181 2 3 m", "Invalid GeoFilter lat/lon" },
    { "x", "slop x", "`x` is no count" },
    { "x", "SCORER bm25std", "No such scorer bm25std" },
    { "x", "FIELDS 1 t", "Unknown argument `FIELDS`" },
    { "x", "HIGHLIGHT FRAGS 1", "Unknown argument `FRAGS`" },
    { "x", "SUMMARIZE TAGS a b", "Unknown argument `TAGS`" },
    { "x", "WITHPAYLOADS", "Unsupported argument `WITHPAYLOADS`" },

    { "*=>[KNN 1 @v $q]", "PARAMS 2 q abc", "blob size (3)" },
    { "*=>[KNN 1 @v $q]", "PARAMS 2 q \xff\xff\xff\xff", "NaN" },
    { "*=>[KNN 1 @n $q]", VECTOR, "Expected a VECTOR field" },
    { "*=>[KNN -1 @v $q]", VECTOR, "Syntax error" },
    { "*=>[KNN 1000001 @v $q]", VECTOR, "KNN exceeds" },
    { "*=>[KNN 1 @v $q AS n]", VECTOR, "already exists in schema" },
    { "*=>[KNN 1 @v $q AS d]=>{$YIELD_DISTANCE_AS: e}", VECTOR, "specified twice" },
    { "@v:[VECTOR_RANGE 1 $q]=>{$YIELD_DISTANCE_AS: d}=>[KNN 1 @v $q AS d]", VECTOR,
      "more than once" },
    { "(*=>[KNN 1 @v $q])", VECTOR, "Syntax error at offset 2" },
    { "*=>[KNN 1 @v $q] x", VECTOR, "Syntax error at offset 17" },
    { "@v:[VECTOR_RANGE -1 $q]", VECTOR, "not negative" },

    { "*", "NOCONTENT OAK", "Unknown argument `OAK` (argument 4)" },
    { "*", "SORTBY oak NOCONTENT", "`oak` not loaded nor in schema" },
    { "*", "SORTBY n SORTBY t", "Multiple SORTBY" },
    { "*", "LIMIT 1 1000000", "LIMIT exceeds" },
    { "*", "RETURN 2 t AS", "AS needs a name" },
    { "*", "RETURN 4097 t", "from 0 to 4096" },
    { "*", "INKEYS 100001 k", "from 0 to 100000" },
    { "*", "PARAMS 3 a b c", "pairs" },
    { "*", "PARAMS 6 a 1 b 2 a 3", "Duplicate parameter `a`" },
    { "*", "DIALECT 5", "DIALECT" },
};

TEST_LOOP(a_wrong_request_is_refused_with_its_place, 0, COUNT_OF(errors))
{
    expect_error(bytes_text(errors[_i][0]), bytes_text(errors[_i][1]), errors[_i][2]);
}

TEST(options_have_defaults)
{
    parse("*", "");
    ck_assert(request->has_content && !request->has_keys && !request->has_knn);
    ck_assert(request->offset == 0 && request->limit == 10 && request->order == ORDER_BY_KEY);
    ck_assert(request->dialect == 0 && request->timeout_ms == -1);
    parse("*", "RETURN 0 SOMESHARDS WITHCOUNT");
    ck_assert(!request->has_content);
}

TEST(a_request_owns_its_options)
{
    buffer_append_text(&text, "return 6 t AS x n g g sortby n desc limit 3 4 inkeys 2 k l "
                              "timeout 7 dialect 3 withsortkeys");
    ck_assert(parse_bytes(BYTES("*"), buffer_bytes(&text), 0));
    memset(text.data, 0, text.size);
    ck_assert_uint_eq(request->returned_count, 3);
    ck_assert(bytes_equal(request->returned[0].identifier, BYTES("t")));
    ck_assert(bytes_equal(request->returned[0].name, BYTES("x")));
    ck_assert(bytes_equal(request->returned[2].name, BYTES("g")));
    ck_assert(request->order == ORDER_BY_FIELD && request->order_index == 5);
    ck_assert(request->is_descending && request->offset == 3 && request->limit == 4);
    ck_assert(request->key_count == 2 && bytes_equal(request->keys[1], BYTES("l")));
    ck_assert(request->timeout_ms == 7 && request->dialect == 3 && request->has_sort_keys);
}

TEST(highlight_and_summarize_each_have_their_own_fields)
{
    parse("x",
          "SUMMARIZE FIELDS 2 t u LEN 5 HIGHLIGHT TAGS [ ] FIELDS 1 u WITHSCORES SCORER TFIDF");
    const struct search_summary *summary = &request->summary;
    const struct search_highlight *highlight = &request->highlight;
    ck_assert(summary->fields.is_wanted && summary->fields.count == 2);
    ck_assert(summary->fragment_count == 3 && summary->fragment_words == 5);
    ck_assert(highlight->fields.count == 1 && bytes_equal(highlight->fields.names[0], BYTES("u")));
    ck_assert(bytes_equal(highlight->close, BYTES("]")));
    ck_assert(request->has_scores && request->scorer == SCORER_TFIDF);
}

TEST(the_distance_of_knn_comes_first)
{
    parse("@v:[VECTOR_RANGE 1 $q]=>{$EPSILON: 0.1; $YIELD_DISTANCE_AS: my_d}=>[KNN $k @v $q "
          "EF_RUNTIME $k HYBRID_POLICY BATCHES BATCH_SIZE 5]",
          "PARAMS 4 q abcd k 3 SORTBY my_d");
    ck_assert(request->has_knn && request->k == 3 && request->knn.field == 7);
    ck_assert(bytes_equal(request->knn.bytes, BYTES("abcd")));
    ck_assert(bytes_equal(request->knn.distance_name, BYTES("__v_score")));
    ck_assert_uint_eq(request->distance_count, 2);
    ck_assert_ptr_eq(request->distances[0], &request->knn);
    ck_assert_ptr_eq(request->distances[1], &request->query->vector);
    ck_assert(request->order == ORDER_BY_DISTANCE && request->order_index == 1);
}

TEST(words_are_cut_by_the_punctuation_of_their_index)
{
    search_definition_destroy(definition);
    definition = spoken_define(BYTES("i PUNCTUATION _ SCHEMA t TEXT g_h TAG"), &error);
    parse("x.y_z @g_h:{x_y}", "VERBATIM");
    expect_tree("and(t:x.y,t:z,{x_y})");
}

/* ---- Limits ---- */

static struct bytes repeated(const char *before, size_t count, const char *middle,
                             const char *after)
{
    buffer_clear(&text);
    spoken_repeat(&text, before, count);
    buffer_append_text(&text, middle);
    spoken_repeat(&text, after, count);
    return buffer_bytes(&text);
}

static const char *const nestings[][2] = {
    { "-", "" },
    { "~", "" },
    { "@t:", "" },
    { "(x|(y ", "))" },
};

TEST_LOOP(every_kind_of_nesting_is_limited, 0, 2 * COUNT_OF(nestings))
{
    const char *const *pair = nestings[_i / 2];
    struct bytes options = _i % 2 == 0 ? BYTES("") : BYTES(D1);
    ck_assert(parse_bytes(repeated(pair[0], SEARCH_DEPTH_MAX, "x", pair[1]), options, 0));
    expect_error(repeated(pair[0], SEARCH_DEPTH_MAX + 1, "x", pair[1]), options, "nested");
    expect_error(repeated(pair[0], 100000, "x", pair[1]), options, "nested");
}

/* Each row has what stands before and behind the innermost operand, and the operator. */
static const struct {
    const char *before, *after;
    enum query_kind kind;
} chains[] = {
    { "(", " | @g:{x})", QUERY_OR },
    { "(@t:(x) | ", ")", QUERY_OR },
    { "( ", " (@n:[1 2]) )", QUERY_AND },
    { "(x ", ")", QUERY_AND },
};

TEST_LOOP(a_chain_of_one_operator_is_no_depth, 0, 3 * COUNT_OF(chains))
{
    typeof(chains[0]) chain = chains[_i / 3];
    /* Dialect 1 would apply the field to all brackets behind it. */
    unsigned dialect = _i == 4 ? 2 : (unsigned)_i % 3;
    bool is_parsed =
        parse_bytes(repeated(chain.before, 30000, "@g:{y}", chain.after), BYTES(""), dialect);
    ck_assert_msg(is_parsed, "%s", error.text);
    size_t count = 0;
    ck_assert_int_eq(request->query->kind, chain.kind);
    for (const struct query_node *child = request->query->first_child; child; child = child->next) {
        count += child->first_child == NULL;
        for (const struct query_node *leaf = child->first_child; leaf; leaf = leaf->next) count++;
    }
    ck_assert_uint_eq(count, 30001);
}

TEST(brackets_are_limited)
{
    ck_assert(parse_bytes(repeated("(", SEARCH_NODES_MAX, "x", ")"), BYTES(""), 0));
    expect_error(repeated("(", SEARCH_NODES_MAX + 1, "x", ")"), BYTES(""), "nested");
}

TEST(the_words_of_a_parameter_count_as_nodes)
{
    buffer_append_text(&text, "PARAMS 2 p ");
    spoken_repeat(&text, "x\t", SEARCH_NODES_MAX - 1);
    ck_assert(parse_bytes(BYTES("$p=>{$operator: or}"), buffer_bytes(&text), 0));
    buffer_append_text(&text, "x");
    expect_error(BYTES("$p"), buffer_bytes(&text), "terms and operators");
}

TEST(size_nodes_and_vectors_are_limited)
{
    ck_assert(parse_bytes(repeated("x", SEARCH_QUERY_SIZE_MAX, "", ""), BYTES(""), 0));
    expect_error(repeated("x", SEARCH_QUERY_SIZE_MAX, "x", ""), BYTES(""), "Query exceeds");
    ck_assert(parse_bytes(repeated("x ", SEARCH_NODES_MAX - 1, "", ""), BYTES(D2), 0));
    expect_error(repeated("x ", SEARCH_NODES_MAX, "", ""), BYTES(D2), "terms and operators");

    const char *range = "@v:[VECTOR_RANGE 1 $q]";
    ck_assert(parse_bytes(repeated(range, SEARCH_QUERY_VECTORS_MAX, "", ""), BYTES(VECTOR), 0));
    expect_error(repeated(range, SEARCH_QUERY_VECTORS_MAX, range, ""), BYTES(VECTOR), "vectors");
}

TEST(a_pattern_is_limited)
{
    char query[SEARCH_PATTERN_SIZE_MAX + 8];
    snprintf(query, sizeof(query), "w'%0*d'", SEARCH_PATTERN_SIZE_MAX, 0);
    parse(query, "");
    snprintf(query, sizeof(query), "w'%0*d'", SEARCH_PATTERN_SIZE_MAX + 1, 0);
    expect_error(bytes_text(query), BYTES(""), "Pattern exceeds");
}

TEST(a_parameter_counts_each_time_that_it_is_named)
{
    struct buffer options = { 0 };
    buffer_append_text(&options, "PARAMS 2 p ");
    spoken_repeat(&options, "x", SEARCH_PARAMETER_BYTES_MAX / 4);
    ck_assert(parse_bytes(repeated("$p ", 4, "", ""), buffer_bytes(&options), 0));
    expect_error(repeated("$p ", 50000, "", ""), buffer_bytes(&options), "bytes at offset 12");
    buffer_fini(&options);
}

TEST(a_usual_request_takes_few_allocations)
{
    uint64_t before = memory_allocation_count();
    parse("@g:{red} @n:[1 2]", "LIMIT 0 10 DIALECT 2");
    ck_assert_uint_le(memory_allocation_count() - before, 4);
}

TEST(peeking_takes_no_value_for_an_option)
{
    static const struct {
        const char *line;
        time_ms timeout_ms;
        bool takes_some_shards;
    } rows[] = {
        { "* NOCONTENT SOMESHARDS TIMEOUT 5", 5, true },
        { "* SORTBY n DESC LIMIT 0 1 FILTER n 1 2 someshards", -1, true },
        { "* SOMESHARDS ALLSHARDS TIMEOUT 0", 0, false },
        { "SOMESHARDS", -1, false },
        { "* RETURN 3 SOMESHARDS TIMEOUT 5", -1, false },
        { "* PARAMS 2 TIMEOUT 5 SORTBY SOMESHARDS", -1, false },
        { "* HIGHLIGHT TAGS TIMEOUT 5 SUMMARIZE SEPARATOR SOMESHARDS", -1, false },
        { "* INKEYS 9 SOMESHARDS", -1, false },
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        struct spoken spoken = { .argc = 0 };
        spoken_add(&spoken, bytes_text(rows[i].line));
        time_ms timeout_ms = -1;
        bool takes_some_shards = false;
        search_request_peek(spoken.argv, spoken.argc, &timeout_ms, &takes_some_shards);
        ck_assert_int_eq(timeout_ms, rows[i].timeout_ms);
        ck_assert_msg(takes_some_shards == rows[i].takes_some_shards, "%s", rows[i].line);
    }
}
