/* Parsing an expression by precedence climbing, and evaluating it.
 *
 * The parser writes postfix code for a stack. A tree would be as deep as a sum is long, and
 * evaluating it would need as deep a recursion. */
#include "search/aggregate/expression.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "search/aggregate/functions.h"
#include "search/arguments.h"

enum operation_kind {
    OPERATION_CONSTANT,
    OPERATION_SLOT,
    OPERATION_CALL,
    /* If the top of the stack decides the outcome, these jump to the operation that makes it 1 or
     * 0. Otherwise they drop it. */
    OPERATION_AND,
    OPERATION_OR,
    OPERATION_TRUTH,
};

struct expression_operation {
    enum operation_kind kind;
    uint32_t operand; /* a slot, a count of arguments, or where to jump */
    const struct datum_function *function;
    struct datum constant;
};

struct expression {
    struct buffer operations;
    char *texts;         /* owned; the constant ones */
    struct datum *stack; /* owned */
};

/* From the loosest to the tightest. */
enum precedence { OF_OR, OF_AND, OF_COMPARISON, OF_SUM, OF_PRODUCT, OF_POWER, OF_OPERAND };

/* A sign stands before those with which it begins. */
static const struct binary_operator {
    const char *sign;
    enum precedence precedence;
} binary_operators[] = {
    { "||", OF_OR },         { "&&", OF_AND },        { "==", OF_COMPARISON },
    { "!=", OF_COMPARISON }, { "<=", OF_COMPARISON }, { ">=", OF_COMPARISON },
    { "<", OF_COMPARISON },  { ">", OF_COMPARISON },  { "+", OF_SUM },
    { "-", OF_SUM },         { "*", OF_PRODUCT },     { "/", OF_PRODUCT },
    { "%", OF_PRODUCT },     { "^", OF_POWER },
};

struct expression_parser {
    struct expression *expression;
    struct expression_scope *scope;
    struct bytes text;
    size_t at, texts_size, depth;
};

static struct expression_operation *operations_of(const struct expression *expression)
{
    return (void *)expression->operations.data;
}

static size_t operation_count(const struct expression *expression)
{
    return expression->operations.size / sizeof(struct expression_operation);
}

/* ---- Tokens ---- */

static bool is_digit(char byte)
{
    return byte >= '0' && byte <= '9';
}

static bool is_alphanumeric(char byte)
{
    return is_digit(byte) || ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z') || byte == '_' ||
           (uint8_t)byte >= 0x80;
}

static char peek(const struct expression_parser *parser, size_t ahead)
{
    return parser->at + ahead < parser->text.size ? parser->text.data[parser->at + ahead] : '\0';
}

static bool follows(struct expression_parser *parser, const char *sign)
{
    while (peek(parser, 0) == ' ' || (peek(parser, 0) >= '\t' && peek(parser, 0) <= '\r'))
        parser->at++;
    return bytes_starts_with(bytes_from(parser->text, parser->at), bytes_text(sign));
}

static bool takes(struct expression_parser *parser, const char *sign)
{
    if (!follows(parser, sign)) return false;
    parser->at += strlen(sign);
    return true;
}

static bool fail_syntax(struct expression_parser *parser)
{
    return search_fail(parser->scope->error, "Syntax error at offset %zu near '%s'", parser->at,
                       search_shown(bytes_from(parser->text, parser->at)).text);
}

/* Copies a text up to its closing quote; with 0 for that, a name. A backslash before punctuation
 * is dropped. The copies never take more bytes than the expression has. */
static struct bytes take_escaped(struct expression_parser *parser, char quote)
{
    char *copy = parser->expression->texts + parser->texts_size;
    size_t size = 0;
    for (; parser->at < parser->text.size; parser->at++) {
        char byte = peek(parser, 0);
        if (byte == '\\' && peek(parser, 1) != '\0' && !is_alphanumeric(peek(parser, 1)))
            parser->at++;
        else if (quote != 0 ? byte == quote : !is_alphanumeric(byte) && byte != '$' && byte != '.')
            break;
        copy[size++] = peek(parser, 0);
    }
    parser->texts_size += size;
    ensure(parser->texts_size <= parser->text.size);
    return bytes_of(copy, size);
}

/* Takes a number, or the name of a function. */
static struct bytes take_word(struct expression_parser *parser)
{
    size_t start = parser->at;
    bool is_number = is_digit(peek(parser, 0)) || peek(parser, 0) == '.';
    while (is_alphanumeric(peek(parser, 0)) || peek(parser, 0) == '.') {
        bool has_sign = peek(parser, 1) == '-' || peek(parser, 1) == '+';
        parser->at += is_number && (peek(parser, 0) | 0x20) == 'e' && has_sign ? 2 : 1;
    }
    return bytes_of(parser->text.data + start, parser->at - start);
}

/* ---- The grammar. A function that returns false has set the error ---- */

static bool emit(struct expression_parser *parser, struct expression_operation operation)
{
    if (++parser->scope->operation_count > SEARCH_OPERATIONS_MAX)
        return search_fail(parser->scope->error, "Expressions exceed %d operands and operators",
                           SEARCH_OPERATIONS_MAX);
    buffer_append(&parser->expression->operations, bytes_of(&operation, sizeof(operation)));
    return true;
}

static bool emit_constant(struct expression_parser *parser, struct datum constant)
{
    return emit(parser,
                (struct expression_operation){ .kind = OPERATION_CONSTANT, .constant = constant });
}

static bool emit_call(struct expression_parser *parser, struct bytes name, uint32_t count)
{
    const struct datum_function *function = datum_function_find(name);
    if (function == NULL)
        return search_fail(parser->scope->error, "Unknown function name '%s'",
                           search_shown(name).text);
    if (!datum_function_takes(function, count))
        return search_fail(parser->scope->error, "Invalid arguments for function '%s'",
                           search_shown(name).text);
    return emit(parser,
                (struct expression_operation){ OPERATION_CALL, count, .function = function });
}

static bool parse(struct expression_parser *parser, enum precedence loosest);

static bool parse_call(struct expression_parser *parser, struct bytes name)
{
    uint32_t count = 0;
    for (; !takes(parser, ")"); count++) {
        if (count > 0 && !takes(parser, ",")) return fail_syntax(parser);
        if (!parse(parser, OF_OR)) return false;
    }
    return emit_call(parser, name, count);
}

static bool parse_word(struct expression_parser *parser)
{
    size_t start = parser->at;
    struct bytes word = take_word(parser);
    struct numeric number;
    if (word.size == 0) return fail_syntax(parser);
    if (numeric_parse(word, &number)) return emit_constant(parser, datum_exact(number));
    if (bytes_is_word(word, "NULL"))
        return emit_constant(parser, (struct datum){ .kind = DATUM_NULL });
    if (takes(parser, "(")) return parse_call(parser, word);
    parser->at = start;
    return fail_syntax(parser);
}

static bool parse_operand(struct expression_parser *parser)
{
    if (takes(parser, "("))
        return parse(parser, OF_OR) && (takes(parser, ")") || fail_syntax(parser));
    /* As in RediSearch, `!` negates a whole comparison, and a sign binds tighter than a power. */
    if (takes(parser, "!")) return parse(parser, OF_COMPARISON) && emit_call(parser, BYTES("!"), 1);
    if (takes(parser, "-")) return parse(parser, OF_OPERAND) && emit_call(parser, BYTES("-"), 1);
    if (takes(parser, "+")) return parse(parser, OF_OPERAND) && emit_call(parser, BYTES("+"), 1);
    if (takes(parser, "@")) {
        struct bytes name = take_escaped(parser, 0);
        struct expression_operation operation = { .kind = OPERATION_SLOT };
        if (name.size == 0) return fail_syntax(parser);
        return parser->scope->find_slot(parser->scope->context, name, &operation.operand) &&
               emit(parser, operation);
    }
    char quote = peek(parser, 0);
    if (quote != '"' && quote != '\'') return parse_word(parser);
    parser->at++;
    struct bytes text = take_escaped(parser, quote);
    if (parser->at == parser->text.size) return fail_syntax(parser);
    parser->at++;
    return emit_constant(parser, datum_text(text));
}

/* Powers group from the right, and all other operators from the left. */
static bool parse_right_side(struct expression_parser *parser, const struct binary_operator *binary)
{
    enum precedence tighter = binary->precedence == OF_POWER ? OF_POWER : binary->precedence + 1;
    if (binary->precedence > OF_AND)
        return parse(parser, tighter) && emit_call(parser, bytes_text(binary->sign), 2);
    size_t place = operation_count(parser->expression);
    struct expression_operation jump = { .kind = binary->precedence == OF_OR ? OPERATION_OR
                                                                             : OPERATION_AND };
    if (!emit(parser, jump) || !parse(parser, tighter)) return false;
    operations_of(parser->expression)[place].operand =
        (uint32_t)operation_count(parser->expression);
    return emit(parser, (struct expression_operation){ .kind = OPERATION_TRUTH });
}

static const struct binary_operator *peek_operator(struct expression_parser *parser)
{
    for (size_t i = 0; i < COUNT_OF(binary_operators); i++)
        if (follows(parser, binary_operators[i].sign)) return &binary_operators[i];
    return NULL;
}

static bool parse(struct expression_parser *parser, enum precedence loosest)
{
    if (++parser->depth > SEARCH_DEPTH_MAX)
        return search_fail(parser->scope->error, "Expression is nested more than %d deep",
                           SEARCH_DEPTH_MAX);
    if (!parse_operand(parser)) return false;
    const struct binary_operator *binary;
    while ((binary = peek_operator(parser)) != NULL && binary->precedence >= loosest) {
        parser->at += strlen(binary->sign);
        if (!parse_right_side(parser, binary)) return false;
    }
    parser->depth--;
    return true;
}

struct expression *expression_create(struct bytes text, struct expression_scope *scope)
{
    if (text.size > SEARCH_QUERY_SIZE_MAX) {
        search_fail(scope->error, "Expression exceeds %zu bytes", (size_t)SEARCH_QUERY_SIZE_MAX);
        return NULL;
    }
    struct expression *expression = memory_alloc_zero(sizeof(*expression));
    expression->texts = memory_alloc(text.size + 1);
    struct expression_parser parser = { expression, scope, .text = text };
    if (text.size == 0) parser.text = BYTES_EMPTY;
    if (!parse(&parser, OF_OR) || (parser.at < text.size && !fail_syntax(&parser))) {
        expression_destroy(expression);
        return NULL;
    }
    expression->stack = memory_alloc(operation_count(expression) * sizeof(struct datum));
    return expression;
}

void expression_destroy(struct expression *expression)
{
    if (expression == NULL) return;
    buffer_fini(&expression->operations);
    memory_free(expression->texts);
    memory_free(expression->stack);
    memory_free(expression);
}

/* ---- Evaluation ---- */

bool expression_splits_at(const struct expression *expression, char separator)
{
    const struct expression_operation *operations = operations_of(expression);
    size_t count = operation_count(expression);
    if (count < 2 || count > 3 || operations[0].kind != OPERATION_SLOT) return false;
    const struct expression_operation *call = &operations[count - 1];
    if (call->kind != OPERATION_CALL || call->operand != count - 1 ||
        call->function != datum_function_find(BYTES("split")))
        return false;
    if (count == 2) return separator == ',';
    return operations[1].kind == OPERATION_CONSTANT && operations[1].constant.kind == DATUM_TEXT &&
           bytes_equal(operations[1].constant.bytes, bytes_of(&separator, 1));
}

struct datum expression_evaluate(struct expression *expression, const struct datum *values,
                                 struct workspace *space)
{
    const struct expression_operation *operations = operations_of(expression);
    struct datum *stack = expression->stack;
    size_t count = operation_count(expression), size = 0;
    for (size_t at = 0; at < count;) {
        const struct expression_operation *operation = &operations[at++];
        switch (operation->kind) {
        case OPERATION_CONSTANT: stack[size++] = operation->constant; break;
        case OPERATION_SLOT: stack[size++] = values[operation->operand]; break;
        case OPERATION_CALL:
            size -= operation->operand;
            stack[size] =
                datum_function_call(operation->function, &stack[size], operation->operand, space);
            size++;
            break;
        case OPERATION_AND:
        case OPERATION_OR:
            if (datum_is_true(stack[size - 1]) == (operation->kind == OPERATION_OR))
                at = operation->operand;
            else
                size--;
            break;
        case OPERATION_TRUTH: stack[size - 1] = datum_number(datum_is_true(stack[size - 1])); break;
        }
    }
    ensure(size == 1);
    space->row_work += (int64_t)count;
    return stack[0];
}
