import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect, Option } from "effect"
import { CliOutput, Command, type HelpDoc } from "effect/cli"
import { loadCommands } from "../../server/cli/commands.ts"
import { version } from "../../server/package.ts"
import { escaped, table } from "./table.ts"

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
  type,
  Option.getOrElse(description, () => ""),
]

const HEAD = ["argument or flag", "type", "description"]

/** A flag that at least this many commands have, with the same description, is described once. */
const SHARED_FROM = 10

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

const sectionOf = ({ path, help, rows }: Described, isShared: (cells: ReadonlyArray<string>) => boolean) => {
  const own = rows.filter((cells) => !isShared(cells))
  const shared = rows.filter(isShared).map(([names]) => names)
  const examples = (help.examples ?? []).map(({ command }) => command)
  return [
    `#${"#".repeat(path.length)} ${path.join(" ")}`,
    escaped(help.description),
    ...(examples.length > 0 ? [["```sh", ...examples, "```"].join("\n")] : []),
    `\`${help.usage}\`${shared.length > 0 ? `, with ${shared.join(" and ")}` : ""}`,
    ...(own.length > 0 ? [table(HEAD, own)] : []),
  ]
}

/** The flags that many commands share, and then a section for each command. */
export const commandSections = async (): Promise<string> => {
  const commands = await commandsBelow([])
  const uses = Map.groupBy(
    commands.flatMap(({ rows }) => rows),
    (cells) => cells.join(),
  )
  const isShared = (cells: ReadonlyArray<string>) => uses.get(cells.join())!.length >= SHARED_FROM
  const shared = Array.from(uses.values(), ([first]) => first!).filter(isShared)
  return [table(HEAD, shared), ...commands.flatMap((command) => sectionOf(command, isShared))].join("\n\n")
}
