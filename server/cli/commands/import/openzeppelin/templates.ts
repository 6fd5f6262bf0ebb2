import { withoutMarks } from "../../../../../core/rules/template/for-server.ts"
import type { Message } from "./format.ts"
import type { Selection } from "./selections.ts"

/* Turns the `${…}` messages of triggers into templates. */

/** The label that holds a monitor's former name. Webhooks read it, and routes can select by it. */
export const NAME_LABEL = "imported"

const VARIABLE = /\$\{([^${}]{1,200})\}/g
const OF_MATCH = /^(events|functions)(?:\.(\d+)\.(?:signature|args\.([\w$]+)))?$/

/** Text that a template prints as it is. */
const literal = (text: string): string => withoutMarks(text).replaceAll(/\{(?=[{%#]|$)/g, '{{ "{" }}')

/** An expression of a template, or a variable that only some matches have. */
type Variable =
  | string
  | { readonly kind: "event" | "call"; readonly expression: string; readonly argument: string | undefined }

const OF_TRANSACTION = new Map([
  ["transaction.hash", "event.transaction.hash"],
  ["transaction.from", "event.transaction.from"],
  ["transaction.to", 'event.transaction.to or ""'],
  ["transaction.value", "event.transaction.value"],
])

/** What a `${name}` of a message becomes in a template. Null if matches have nothing like it. */
const variableOf = (name: string): Variable | null => {
  if (name === "monitor.name") return `message.labels.${NAME_LABEL}`
  const [, list, index, argument] = OF_MATCH.exec(name) ?? []
  if (list === undefined || Number(index ?? 0) > 0) return OF_TRANSACTION.get(name) ?? null
  const kind = list === "events" ? "event" : "call"
  if (argument === undefined)
    return { kind, argument, expression: index === undefined ? "message.text" : "event.signature" }
  const expression = /^[A-Za-z_]\w*$/.test(argument) ? `event.args.${argument}` : `event.args["${argument}"]`
  return { kind, argument, expression }
}

const namesIn = (text: string): ReadonlyArray<string> => Array.from(text.matchAll(VARIABLE), ([, name]) => name!)

const textOf = ({ title, body }: Message): string => `${title ?? ""}\n${body ?? ""}`

export const readsTransaction = (message: Message): boolean =>
  namesIn(textOf(message)).some((name) => OF_TRANSACTION.has(name) && name !== "transaction.hash")

/** The variables of a message that have no equal. */
export const unknownVariables = (message: Message): ReadonlyArray<string> =>
  [...new Set(namesIn(textOf(message)))].filter((name) => variableOf(name) === null).map((name) => `\${${name}}`)

/** `${events}` and `${functions}`, if a message has them. They list all that matched in a transaction. */
export const listVariables = (message: Message): ReadonlyArray<string> =>
  ["${events}", "${functions}"].filter((variable) => textOf(message).includes(variable))

/** Matches a mention, as Slack, Discord and Telegram write them. */
const MENTION = /<(?:@|!(?!date))[^<>\n]{1,100}>|(?<![\w/])@\w+|tg:\/\/user\?id=\d+/g

export const mentionsIn = (message: Message): ReadonlyArray<string> => [...new Set(textOf(message).match(MENTION))]

/** Whether a message may print an address. */
export const printsAddresses = (message: Message): boolean =>
  namesIn(textOf(message)).some((name) => /\.args\.|^transaction\.(from|to)$/.test(name))

/** Converts a text with `${…}` variables to a template. A variable that matches have nothing like is left out. */
const templateOf = (text: string, print: (variable: Variable) => string, escape = (part: string) => part): string =>
  text
    .split(VARIABLE)
    .map((part, i) => {
      if (i % 2 === 0) return literal(escape(part))
      const variable = variableOf(part)
      return variable === null ? "" : print(variable)
    })
    .join("")

/** Prints a variable only for the matches that have it, because any monitor may use a webhook. */
const printIfPresent = (variable: Variable) =>
  typeof variable === "string"
    ? `{{ ${variable} }}`
    : `{% if event.kind == "${variable.kind}" %}{{ ${variable.expression} | default("") }}{% endif %}`

const inJson = (text: string) => templateOf(text, printIfPresent, (part) => JSON.stringify(part).slice(1, -1))

export const webhookTemplate = ({ title, body }: Message): string =>
  [
    '{% if type == "match" -%}',
    `{"title": "${inJson(title ?? "")}", "body": "${inJson(body ?? "")}"}`,
    "{%- else -%}",
    '{"title": "{{ message.title }}", "body": "{{ message.text }}"}',
    "{%- endif %}",
    "",
  ].join("\n")

/** A text as one line without markup, which is all that a destination sends. */
export const plainLine = (text: string): string =>
  text
    .replaceAll(/\[([^[\]\n]*)\]\((https?:[^\s()]*)\)/g, "$1: $2")
    .replaceAll(/<(https?:[^\s<>|]*)\|([^<>\n]*)>/g, "$2: $1")
    .replaceAll(/^[ \t]*(?:#+ |>+|[-*•] )/gm, "")
    .replaceAll(/\*\*|`|(?<![^\s])\*(?=\S)|(?<=\S)\*(?![\w$])/g, "")
    .replaceAll(/\s+/g, " ")
    .trim()

/** A title with the monitor's name put in, or null if it differs from match to match. */
export const fixedTitle = (title: string, name: string): string | null =>
  namesIn(title).every((one) => one === "monitor.name") ? plainLine(title).replaceAll(VARIABLE, () => name) : null

/** A monitor's `message`, or null if the text is about events or calls that the selection does not find. */
export const sentenceTemplate = (text: string, { selector, declarations }: Selection): string | null => {
  const having = (variable: Exclude<Variable, string>) =>
    declarations.filter(
      ({ parameters }) =>
        variable.kind === selector.kind &&
        (variable.argument === undefined || parameters.some(({ name }) => name === variable.argument)),
    ).length
  const wanted = namesIn(text).flatMap((name) => {
    const variable = variableOf(name)
    return variable === null || typeof variable === "string" ? [] : [variable]
  })
  const ofArguments = wanted.filter(({ argument }) => argument !== undefined)
  const essential = ofArguments.length > 0 ? ofArguments : wanted
  if (essential.length > 0 && essential.every((variable) => having(variable) === 0)) return null
  return templateOf(plainLine(text), (variable) => {
    if (typeof variable === "string") return `{{ ${variable} }}`
    const count = having(variable)
    return count === 0 ? "" : `{{ ${variable.expression}${count < declarations.length ? ' | default("")' : ""} }}`
  }).trim()
}
