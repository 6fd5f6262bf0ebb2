import { Command } from "effect/cli"

interface Help {
  /** One line, for the list of commands. */
  readonly summary: string
  readonly details?: string
  /** What follows `blockwatcher`, the usual case first. */
  readonly examples?: ReadonlyArray<string>
}

export const withHelp =
  ({ summary, details, examples = [] }: Help) =>
  <const Name extends string, Input, E, R, ContextInput>(command: Command.Command<Name, Input, ContextInput, E, R>) =>
    command.pipe(
      Command.withShortDescription(summary),
      Command.withDescription(details === undefined ? summary : `${summary} ${details}`),
      Command.withExamples(examples.map((example) => ({ command: `blockwatcher ${example}` }))),
    )
