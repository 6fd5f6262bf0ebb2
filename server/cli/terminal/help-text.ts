/* Lays out --help. Effect's own layout ends with the examples, repeats the global flags for every command, and does not wrap. */
import { Option } from "effect"
import type { HelpDoc } from "effect/cli"
import { colour } from "./colours.ts"
import { wrap } from "./width.ts"

const MAX_WIDTH = 100
/** The width of the column of names. A longer name gets a line of its own. */
const MAX_NAME = 24

type Row = readonly [name: string, text: string]

const wrapped = (text: string, width: number): ReadonlyArray<string> => wrap(text, Math.max(20, width)).split("\n")

const flagRow = ({ name, aliases, type, description }: HelpDoc.FlagDoc): Row => [
  [`--${name}`, ...aliases].join(", ") + (type === "boolean" ? "" : ` ${type}`),
  Option.getOrElse(description, () => ""),
]

const section = (heading: string, lines: ReadonlyArray<string>): ReadonlyArray<string> =>
  lines.length === 0 ? [] : [[colour.heading(heading), ...lines.map((line) => `  ${line}`.trimEnd())].join("\n")]

export const helpText = (help: HelpDoc.HelpDoc, path: ReadonlyArray<string>): string => {
  const { description, usage, examples = [], args = [], flags, globalFlags = [], subcommands = [] } = help
  const width = Math.min(MAX_WIDTH, process.stdout.columns || MAX_WIDTH)
  const tables: ReadonlyArray<readonly [heading: string, rows: ReadonlyArray<Row>]> = [
    ...subcommands.map(
      ({ group = "Commands", commands }) =>
        [group, commands.map((one): Row => [one.name, one.shortDescription ?? one.description])] as const,
    ),
    ["Arguments", args.map(({ name, description: text }) => [name, Option.getOrElse(text, () => "")])],
    ["Flags", flags.map(flagRow)],
    ["Flags of every command", path.length === 1 ? globalFlags.map(flagRow) : []],
  ]
  const lengths = tables.flatMap(([, rows]) => rows.map(([name]) => name.length))
  const column = Math.max(0, ...lengths.filter((length) => length <= MAX_NAME)) + 2
  const linesOf = ([name, text]: Row) => {
    const lines = [...(name.length > MAX_NAME ? [""] : []), ...wrapped(text, width - column - 2)]
    return lines.map((line, i) => (i === 0 ? name : "").padEnd(column) + line)
  }
  return [
    wrapped(description, width).join("\n"),
    ...section(
      examples.length === 1 ? "Example" : "Examples",
      examples.map(({ command }) => command),
    ),
    ...section("Usage", [usage]),
    ...tables.flatMap(([heading, rows]) => section(heading, rows.flatMap(linesOf))),
    ...(subcommands.length === 0 ? [] : [`Run ${path.join(" ")} COMMAND --help for a command's examples and flags.`]),
  ].join("\n\n")
}
