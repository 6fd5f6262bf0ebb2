/* The parser and the type checks quote what they refuse, which may be a whole config with its secrets. */
import { GraphQLError } from "graphql"
import type { Plugin } from "graphql-yoga"

const MASK = "***"

/** Matches a quoted value that must be hidden. Booleans, null and short numbers stay. */
const VALUE = String.raw`(?!(?:-?[\d.]{1,12}|true|false|null)\.?$).*?`

/**
 * The error messages that quote input. Each pattern has two groups: the text before the input, and the text after it.
 */
const QUOTING = [
  String.raw`^(Syntax Error: .*?\b(?:Name|Int|Float|String|BlockString) )".*"(\.)$`,
  String.raw`^(Syntax Error: Invalid number, .*? did you mean )".*"(\?)$`,
  // A password of digits is easily written without its quotes.
  String.raw`^(String cannot represent [\w -]*value: ).*?(\. Write it in quotes\.|)$`,
  String.raw`^((?:\w+|Enum "\w+") cannot represent [\w -]*value: )${VALUE}(\. Did you mean the enum value [\w", ]+\?(?: Write it without quotes\.)?|\. Write it in quotes\.|)$`,
  String.raw`^(BigInt: .*? and got )${VALUE}(\.?)$`,
  String.raw`^(Value )".*"( does not exist in "\w+" enum\..*)$`,
].map((source) => new RegExp(source, "s"))

/**
 * The errors that end by quoting what was given for an input object, which is all of it if a key is missing or unknown.
 * The group is the text before that clause, which says enough.
 */
const ENDS_WITH_FOUND = /^(Expected value of type .*?)(?:[,;] found| Found): .*$/s

/** The error for an enum's value in quotes. Its suggestion is what the user wrote, and the mask hides the mistake. */
const QUOTED_ENUM = /^Enum "\w+" cannot represent non-enum value: ".*\?$/s

/** The error for text without its quotes, which GraphQL reads as an enum's value or a number. */
const UNQUOTED_TEXT = /^(?:String|ID) cannot represent [\w -]*value: [\w.+-]+$/

/** Text without its quotes that begins with a digit or has a dash, such as an address, is read as a broken number. */
const BROKEN_NUMBER = /^Syntax Error: Invalid number, .*"\.$/

/** The error for a word where a definition must begin, as when a field is written without its operation. */
const STRAY_NAME = /^Syntax Error: Unexpected Name "/

const hideIn = (message: string): string => {
  const [, complaint] = ENDS_WITH_FOUND.exec(message) ?? []
  if (complaint !== undefined) return complaint.endsWith("?") ? complaint : `${complaint}.`
  const hidden = QUOTING.reduce((text, pattern) => text.replace(pattern, `$1${MASK}$2`), message)
  if (UNQUOTED_TEXT.test(message)) return `${hidden}. Write it in quotes.`
  if (BROKEN_NUMBER.test(message)) return `${hidden} Write text such as an address or an ID in quotes.`
  if (STRAY_NAME.test(message)) return `${hidden} An operation begins with "query", "mutation", "subscription" or "{".`
  return QUOTED_ENUM.test(message) ? `${hidden} Write it without quotes.` : hidden
}

/** The error without the values that it quotes. Its path and locations say where they are. */
export const withoutInput = (error: GraphQLError): GraphQLError => {
  const message = hideIn(error.message)
  // For a body that is not JSON, this holds the parser's quote of it.
  const { originalError, ...extensions } = error.extensions
  if (message === error.message && originalError === undefined) return error
  const { nodes = null, source, positions, path } = error
  return new GraphQLError(message, { nodes, source, positions, path, extensions })
}

/** Hides input in the errors of parsing and gives them their code. They do not pass `maskError` on every transport. */
export const hideInput: Plugin = {
  onParse:
    () =>
    ({ result, replaceParseResult }) => {
      if (!(result instanceof GraphQLError)) return
      result.extensions["code"] ??= "GRAPHQL_PARSE_FAILED"
      replaceParseResult(withoutInput(result))
    },
}
