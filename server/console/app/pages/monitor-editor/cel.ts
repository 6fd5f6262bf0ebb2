import type { Completion, CompletionContext, CompletionResult } from "@codemirror/autocomplete"
import { StreamLanguage } from "@codemirror/language"

/** The result of `describeSelector`. */
export interface Vocabulary {
  readonly fields: ReadonlyArray<{ readonly path: string; readonly type: string; readonly optional: boolean }>
  readonly functions: ReadonlyArray<{
    readonly name: string
    readonly receiver: string | null
    readonly signature: string
  }>
  readonly lists: ReadonlyArray<string>
}

const STRING = /"(?:[^"\\\n]|\\.)*"?|'(?:[^'\\\n]|\\.)*'?/

const TOKENS = [
  ["comment", /^\/\/.*/],
  ["string", new RegExp(`^(?:${STRING.source})`)],
  ["number", /^(?:0x[\da-f]*|\d+(?:\.\d+)?(?:e[+-]?\d+)?)/i],
  ["keyword", /^(?:(?:true|false|in)\b|&&|\|\||[a-z_]\w*(?=\())/i],
  ["variableName", /^[a-z_]\w*/i],
] as const

/** The CEL language, as far as highlighting needs it. The server checks expressions. */
export const cel = StreamLanguage.define({
  token: (stream) => TOKENS.find(([, pattern]) => stream.match(pattern))?.[0] ?? (stream.next(), null),
})

const endsInText = (line: string): boolean => {
  const last = [...line.matchAll(new RegExp(`//.*|${STRING.source}`, "g"))].at(-1)
  if (last === undefined || last.index + last[0].length < line.length) return false
  return last[0].length === 1 || last[0].startsWith("//") || last[0].at(-1) !== last[0][0]
}

const callsOf = (functions: Vocabulary["functions"]): ReadonlyArray<Completion> =>
  Array.from(
    Map.groupBy(functions, ({ name }) => name),
    ([name, [first]]) => ({
      label: name,
      detail: first!.signature,
      apply: name === "list" ? "list('" : `${name}(`,
      boost: -1,
    }),
  )

/** Whether a method with this receiver applies to a type. A method of strings also takes bytes. */
const takes = (receiver: string | null, type: string): boolean =>
  receiver !== null &&
  (receiver === type || (receiver === "string" && type.startsWith("bytes")) || receiver === type.split("<")[0])

/**
 * Completes an expression with functions, a field's methods, lists and fields. Fields are found by their whole path, so
 * that `value` finds `args.value`.
 */
export const complete = (
  { fields, functions, lists }: Vocabulary,
  context: CompletionContext,
): CompletionResult | null => {
  const { pos, state, explicit } = context
  const line = state.sliceDoc(state.doc.lineAt(pos).from, pos)
  const [, quote, id = ""] = /\blist\(\s*(["'])([\w.-]*)$/.exec(line) ?? []
  if (quote !== undefined) {
    const end = state.sliceDoc(pos, pos + 1) === quote ? "" : `${quote})`
    return { from: pos - id.length, options: lists.map((list) => ({ label: list, apply: list + end })) }
  }
  const word = /(?:\w|\.|\[\d+\])*$/.exec(line)![0]
  if (endsInText(line) || /^[\d.]/.test(word) || (word === "" && !explicit)) return null
  const dot = word.lastIndexOf(".")
  const owner = fields.find(({ path }) => dot > 0 && path === word.slice(0, dot))
  if (owner !== undefined && owner.type !== "record") {
    const methods = functions.filter(({ receiver }) => takes(receiver, owner.type))
    return { from: pos - word.length + dot + 1, options: callsOf(methods) }
  }
  const paths = fields.map(({ path, type, optional }) => ({
    label: path,
    detail: optional ? `${type}, optional` : type,
    boost: type === "record" ? -2 : Number(path.startsWith("args")),
  }))
  return { from: pos - word.length, options: [...paths, ...callsOf(functions.filter(({ receiver }) => !receiver))] }
}
