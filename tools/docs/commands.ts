import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect, Option } from "effect"
import { CliOutput, Command, type HelpDoc } from "effect/cli"
import { loadCommands } from "../../server/cli/commands.ts"
import { version } from "../../server/package.ts"
import { escaped, LIST, optionList } from "./table.ts"

/** What `--help` would print, as data. */
const helpOf = async (path: ReadonlyArray<string>): Promise<HelpDoc.HelpDoc> => {
  const shown: Array<HelpDoc.HelpDoc> = []
  const presenter: CliOutput.Presenter = {
    present: (event) =>
      Effect.sync(() => {
        if (event._tag === "Help") shown.push(event.helpDoc)
      }),
  }
  await Command.runWith(await loadCommands(), { version })([...path, "--help"]).pipe(
    Effect.provideService(CliOutput.Presenter, presenter),
    Effect.provide(NodeServices.layer),
    Effect.runPromise,
  )
  return shown[0]!
}

// Without `required`, which Effect also sets for a repeatable flag that can be left out.
const row = (names: ReadonlyArray<string>, { type, description }: HelpDoc.ArgDoc | HelpDoc.FlagDoc) => [
  names.map((name) => `\`${name}\``).join(", "),
  type === "boolean" ? "" : type,
  Option.getOrElse(description, () => ""),
]

/** A flag that at least this many commands have, with the same description, is described once. */
const SHARED_FROM = 10

/** A flag that at least this many subcommands of one command have is described under that command. */
const SHARED_IN_GROUP_FROM = 3

interface Described {
  readonly path: ReadonlyArray<string>
  readonly help: HelpDoc.HelpDoc
  readonly rows: ReadonlyArray<ReadonlyArray<string>>
}

/** Every command below `path`, each before its own subcommands. */
export const commandsBelow = async (path: ReadonlyArray<string>): Promise<Array<Described>> => {
  const help = await helpOf(path)
  const rows = [
    ...(help.args ?? []).map((arg) => row([`<${arg.name}>`], arg)),
    ...[...help.flags, ...(help.inheritedFlags ?? [])].map((flag) => row([`--${flag.name}`, ...flag.aliases], flag)),
  ]
  const below = (help.subcommands ?? []).flatMap(({ commands }) =>
    commands.map(({ name }) => commandsBelow([...path, name])),
  )
  return [...(path.length > 0 ? [{ path, help, rows }] : []), ...(await Promise.all(below)).flat()]
}

/** Lists options. If an earlier command describes several of them in the same words, those are only named. */
const optionsOf = (rows: Described["rows"], earlier: ReadonlyArray<Described>): Array<string> => {
  const repeatedFrom = (other: Described) => rows.filter((cells) => isAmong(other.rows, cells))
  const first = earlier.find((other) => repeatedFrom(other).length > 1)
  if (first === undefined) return rows.length > 0 ? [optionList(rows)] : []
  const link = `[\`${first.path.join(" ")}\`](#${first.path.join("-")})`
  const sentence = `${LIST.format(repeatedFrom(first).map(([names]) => names!))} are as for ${link}.`
  const others = rows.filter((cells) => !isAmong(first.rows, cells))
  return [...optionsOf(others, []), sentence]
}

const sectionOf = (
  { path, help, rows }: Described,
  earlier: ReadonlyArray<Described>,
  isShared: (cells: ReadonlyArray<string>) => boolean,
) => {
  const own = rows.filter((cells) => !isShared(cells))
  const shared = rows.filter(isShared).map(([names]) => names!)
  const examples = (help.examples ?? []).map(({ command }) => command)
  const addsToUsage = examples.some((example) => example !== `blockwatcher ${path.join(" ")}`)
  return [
    `#${"#".repeat(path.length)} ${path.join(" ")}`,
    escaped(help.description),
    ...(addsToUsage ? [["```sh", ...examples, "```"].join("\n")] : []),
    `\`${help.usage}\`${shared.length > 0 ? `, with ${LIST.format(shared)}` : ""}`,
    ...optionsOf(own, earlier),
  ]
}

/** The rows that at least `least` of these commands have. */
const sharedRows = (commands: ReadonlyArray<Described>, least: number): Described["rows"] => {
  const uses = Map.groupBy(
    commands.flatMap(({ rows }) => rows),
    (cells) => cells.join(),
  )
  return [...uses.values()].filter(({ length }) => length >= least).map(([first]) => first!)
}

const isAmong = (rows: Described["rows"], cells: ReadonlyArray<string>) =>
  rows.some((other) => other.join() === cells.join())

/** The flags that many commands share, and then a section for each command. */
export const commandSections = async (): Promise<string> => {
  const commands = await commandsBelow([])
  const ofAll = sharedRows(commands, SHARED_FROM)
  const sections = commands.flatMap((command, index) => {
    const group = commands.filter(({ path }) => path[0] === command.path[0])
    const ofGroup = sharedRows(group, SHARED_IN_GROUP_FROM).filter((cells) => !isAmong(ofAll, cells))
    const section = sectionOf(command, commands.slice(0, index), (cells) => isAmong([...ofAll, ...ofGroup], cells))
    return command.path.length === 1 && ofGroup.length > 0
      ? [...section, "Several subcommands share these flags:", optionList(ofGroup)]
      : section
  })
  return [optionList(ofAll), ...sections].join("\n\n")
}
