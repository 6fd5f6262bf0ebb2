/*
 * Parses a YAML seed file into JSON values. Plain parsing would silently misread some of what people write, and a small
 * file could exhaust the memory through its aliases. So the steps are:
 *
 * 1. Refuse a text that is nested too deeply, has a map with too many keys, or is too large for the heap.
 * 2. Report each document's first syntax error, or else what would be misread, such as a repeated key.
 * 3. Warn if YAML joins a line of an expression to the `//` comment before it.
 * 4. Keep as text the numbers that would lose digits, and convert the rest, with a limit on what aliases expand to.
 *
 * For example, YAML reads the address `0x00ff` as 255, and rounds the amount 1000000000000000001. Both stay text here,
 * while `12` stays a number. In `predicate: ! args.approved`, YAML would drop the `!` as a tag, so that is an error.
 */
import { getHeapStatistics } from "node:v8"
import { Predicate } from "effect"
import {
  Composer,
  CST,
  type Document,
  type ErrorCode,
  isAlias,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  Lexer,
  type ParsedNode,
  Parser,
  visit,
  type YAMLMap,
} from "yaml"
import { jsonSize } from "../../model/json-size.ts"
import { isTooDeep, MAX_NESTING, tooDeep } from "../../model/nesting.ts"
import { MAX_DEFINITION_BYTES } from "../../model/resource.ts"
import { commentsOf } from "../../rules/predicate/comments.ts"
import { type Diagnostic, type ParsedFile, type SeedDocument, Unreadable } from "./document.ts"

const TAG = 'text that starts with "!" needs quotes'
const REPEATED = "this key is repeated; remove one, or separate resources with a line of ---"

/** Replaces messages that quote the file or do not say what to do. */
const MESSAGES: Partial<Record<ErrorCode, string>> = {
  TAG_RESOLVE_FAILED: TAG,
  NON_STRING_KEY: 'text that starts with "{" or "[" needs quotes',
  BLOCK_AS_IMPLICIT_KEY: 'check the indentation; text that contains ": " needs quotes',
  MULTILINE_IMPLICIT_KEY: 'expected "key: value", with an ordinary space after the colon',
  BAD_DQ_ESCAPE: "invalid escape sequence; put text with a backslash in single quotes",
  BAD_DIRECTIVE: 'unknown directive; text that starts with "%" needs quotes',
  UNEXPECTED_TOKEN: "unexpected text; check the quotes and the indentation",
}

/** How often the aliases of a file may be expanded. One inside an anchor counts at each use of that anchor. */
const MAX_EXPANSIONS = 250_000

/**
 * The bytes of heap that each word, sign and space needs. It is twice what the library keeps, so that half stays free.
 * A file can thus have about 300,000 values per GiB of heap. JSON and text files need far less memory.
 */
const HEAP_PER_LEXEME = 600

/** Throws `Unreadable` if a text is too large for the heap. Counting its lexemes is fast, and needs no memory. */
const requireHeapFor = (text: string): void => {
  const heap = getHeapStatistics().heap_size_limit
  // No character makes more than two lexemes.
  if (2 * text.length * HEAP_PER_LEXEME < heap) return
  if (!new Lexer().lex(text).some((_, count) => count * HEAP_PER_LEXEME > heap)) return
  const advice = "write it as JSON, move its addresses to a .txt list, or raise Node's --max-old-space-size"
  throw new Unreadable(0, `it is too large for a heap of ${Math.round(heap / 2 ** 20)} MiB; ${advice}`)
}

/** The keys of the largest map that a definition has: a network's `names`. */
const MAX_KEYS = 10_000

/** Throws `Unreadable` for a map that can only be data. The parser may have added an empty item at its end. */
const requireFewKeys = (token: CST.Token | undefined): void => {
  const isMapToken = token?.type === "block-map" || (token?.type === "flow-collection" && token.start.source === "{")
  if (!isMapToken || token.items.length <= MAX_KEYS + 1) return
  const advice = "addresses belong in a .txt or .csv file in lists/"
  throw new Unreadable(token.offset, `this map has more than ${MAX_KEYS} keys, which is the limit; ${advice}`)
}

/** Parses a text, unless it is too deep or too large for the steps that follow. Throws `Unreadable`. */
function* tokensOf(text: string): Generator<CST.Token> {
  requireHeapFor(text)
  const parser = new Parser()
  for (const lexeme of new Lexer().lex(text)) {
    yield* parser.next(lexeme)
    // The stack also holds the document and a scalar.
    if (parser.stack.length > MAX_NESTING + 2) throw new Unreadable(parser.offset, `it ${tooDeep()}`)
    requireFewKeys(parser.stack.at(-1))
  }
  yield* parser.end()
}

interface Anchored {
  readonly value: unknown
  /** How many aliases one use of this anchor expands, including its own. */
  readonly expansions: number
  bytes?: number
}

/**
 * Turns the documents of one file into JSON values, in linear time. The library's own conversion searches the document
 * for each alias, and does not limit the size of what aliases expand to.
 */
class YamlValues {
  readonly #anchors = new Map<string, Anchored>()
  #expansions = 0
  #bytes = 0

  /** Converts a document, in which every alias must have an anchor that ends before it. Throws `Unreadable`. */
  of(root: ParsedNode | null): unknown {
    const value = this.#value(root)
    if (isTooDeep(value)) throw new Unreadable(root!.range[0], `it ${tooDeep()}`)
    return value
  }

  #value(node: ParsedNode | null): unknown {
    if (node === null) return null
    if (isAlias(node)) return this.#expand(this.#anchors.get(node.source)!, node.range[0])
    const { anchor } = node
    const before = this.#expansions
    const outer = anchor === undefined ? undefined : this.#anchors.get(anchor)
    const value = isSeq(node)
      ? node.items.map((item) => this.#value(item))
      : isMap(node)
        ? this.#object(node)
        : node.value
    // An anchor of the same name inside this node comes later, so it stays.
    if (anchor !== undefined && this.#anchors.get(anchor) === outer)
      this.#anchors.set(anchor, { value, expansions: 1 + this.#expansions - before })
    return value
  }

  #expand(anchored: Anchored, offset: number): unknown {
    this.#expansions += anchored.expansions
    this.#bytes += anchored.bytes ??= jsonSize(anchored.value, MAX_DEFINITION_BYTES)
    if (this.#expansions <= MAX_EXPANSIONS && this.#bytes <= MAX_DEFINITION_BYTES) return anchored.value
    throw new Unreadable(
      offset,
      `its aliases expand to more than ${MAX_EXPANSIONS} copies or ${MAX_DEFINITION_BYTES / 2 ** 20} MiB, which is the limit`,
    )
  }

  #object({ items }: YAMLMap.Parsed): unknown {
    const members = new Map<string, unknown>()
    for (const pair of items) {
      const key = String(this.#value(pair.key) ?? "")
      const value = this.#value(pair.value)
      if (key !== "<<" || !isScalar(pair.key) || pair.key.type !== "PLAIN") {
        members.set(key, value)
        continue
      }
      for (const merged of Array.isArray(value) ? value : [value]) {
        if (!Predicate.isObject(merged)) throw new Unreadable(pair.key.range[0], "<< takes a map, or a list of maps")
        for (const [name, member] of Object.entries(merged)) if (!members.has(name)) members.set(name, member)
      }
    }
    return Object.fromEntries(members)
  }
}

const treesOf = (text: string) =>
  new Composer({
    schema: "core",
    merge: true,
    stringKeys: true,
    resolveKnownTags: false,
    prettyErrors: false,
    keepSourceTokens: true,
    // The library's check for repeated keys takes quadratic time.
    uniqueKeys: false,
  }).compose(tokensOf(text.replaceAll(/\r(?!\n)/g, "\n")))

/** Parses YAML 1.2, with merge keys, into JSON values. Empty documents are skipped. */
export const parse = (text: string): ParsedFile => {
  const documents: Array<SeedDocument> = []
  const errors: Array<Diagnostic> = []
  const warnings: Array<Diagnostic> = []
  /**
   * The syntax trees, built again only when a problem needs a position. They are hundreds of times larger than their
   * text.
   */
  const trees: Array<Document.Parsed> = []
  let rest: ReturnType<typeof treesOf> | undefined
  const offsetsIn =
    (index: number): SeedDocument["offsetOf"] =>
    (path) => {
      rest ??= treesOf(text)
      while (trees.length <= index) trees.push(rest.next().value!)
      return offsetOf(trees[index]!.getIn(path, true))
    }
  const values = new YamlValues()
  const read = (document: Document.Parsed, index: number): void => {
    const syntax = [...document.errors, ...document.warnings].map(({ code, message, pos }) => ({
      offset: pos[0],
      message: MESSAGES[code] ?? message,
    }))
    // Later syntax errors mostly follow from the first.
    const problems = syntax.length > 0 ? syntax.slice(0, 1) : unsafeNodes(document)
    for (const problem of problems) errors.push(problem)
    if (problems.length > 0) return
    warnings.push(...hiddenLines(document))
    keepExactText(document)
    const value = values.of(document.contents)
    if (value !== null) documents.push({ value, offsetOf: offsetsIn(index) })
  }
  try {
    treesOf(text).forEach(read)
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error
    errors.push(error)
  }
  return {
    documents,
    errors: errors.map(({ offset, message }) => ({ offset, message: `invalid YAML: ${message}` })),
    warnings,
  }
}

const offsetOf = (node: unknown): number | undefined => (isNode(node) ? node.range?.[0] : undefined)

/** Finds what the parser accepts, but would misread or cannot turn into JSON. */
const unsafeNodes = (document: Document): ReadonlyArray<Diagnostic> => {
  const found: Array<Diagnostic> = []
  const anchors = new Map<string, unknown>()
  const report = (node: unknown, message: string) => found.push({ offset: offsetOf(node) ?? 0, message })
  visit(document, {
    Value: (_, node) => {
      if (node.anchor !== undefined) anchors.set(node.anchor, node)
      // `predicate: ! args.approved` would lose its negation.
      if (node.tag === "!") report(node, TAG)
      const keys = new Set<unknown>()
      for (const { key } of isMap(node) ? node.items : []) {
        if (isScalar(key) && keys.size === keys.add(key.value).size) report(key, REPEATED)
      }
    },
    Alias: (_, node, parents) => {
      const target = anchors.get(node.source)
      if (target === undefined)
        report(node, 'this alias has no anchor before it; text that starts with "*" needs quotes')
      else if (parents.some((parent) => parent === target)) report(node, "this alias is inside its own anchor")
    },
  })
  return found
}

/** The keys of a monitor that hold CEL, unless they are inside a plugin's own JSON. */
const EXPRESSIONS = new Set(["predicate", "by", "distinct", "resolves", "repeat_when", "opens", "of"])
const OF_PLUGINS = new Set(["selector", "config"])

const LINE_START = "\ufdd0"

/** Whether YAML joins a line to a CEL comment in the line before it. */
const hidesLine = (node: unknown): boolean => {
  if (!isScalar(node) || !CST.isScalar(node.srcToken) || !node.srcToken.source.includes("//")) return false
  const source = node.srcToken.source.replaceAll(/\n[ \t]*(?=\S)/g, `$&${LINE_START}`)
  const { value } = CST.resolveAsScalar({ ...node.srcToken, source }, false, () => {})
  return commentsOf(value).some(({ text }) => text.split(LINE_START).some((line) => !/^\s*(?:\/\/|$)/.test(line)))
}

/** Finds the expressions that lose a line to a comment. They are no errors, because a stored monitor still runs. */
const hiddenLines = (document: Document): ReadonlyArray<Diagnostic> => {
  const anchors = new Map<string, unknown>()
  const expressions = new Map<unknown, string>()
  visit(document, {
    Node: (role, node, parents) => {
      if (node.anchor !== undefined) anchors.set(node.anchor, node)
      if (role !== "value") return
      const keys = parents.filter(isPair).map(({ key }) => String(key))
      if (!EXPRESSIONS.has(keys.at(-1)!) || keys.some((key) => OF_PLUGINS.has(key))) return
      expressions.set(isAlias(node) ? anchors.get(node.source) : node, keys.at(-1)!)
    },
  })
  return [...expressions]
    .filter(([node]) => hidesLine(node))
    .map(([node, key]) => ({
      offset: offsetOf(node) ?? 0,
      message: `${key}: the lines after a // comment are ignored, because YAML joins them to it; write "${key}: |" to keep the line breaks`,
    }))
}

const DECIMAL = /^[-+]?(0|[1-9]\d*)?(\.\d*)?(e[-+]?\d+)?$/i

/** The keys whose values are text for people, where `1.10` is not `1.1`. */
const WORDING = new Set(["title", "labels", "names"])

const isWording = (parents: ReadonlyArray<unknown>): boolean => {
  const [outer = "", inner] = parents.filter(isPair).map(({ key }) => String(key))
  return WORDING.has(outer) || (outer === "match" && inner === "labels")
}

/** Keeps as text the addresses, hashes and amounts that YAML reads as numbers, which would lose their digits. */
const keepExactText = (document: Document): void =>
  visit(document, {
    Scalar: (_, node, parents) => {
      if (typeof node.value !== "number" || node.source === undefined) return
      const isInexact = !DECIMAL.test(node.source) || Math.abs(node.value) > Number.MAX_SAFE_INTEGER
      if (isInexact || (String(node.value) !== node.source && isWording(parents))) node.value = node.source
    },
  })
