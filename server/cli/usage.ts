import { Console, Layer } from "effect"
import { CliOutput } from "effect/cli"

/** Prints usage errors with a pointer to --help. The full help text would scroll them out of view. */
export const usageLayer = Layer.succeed(CliOutput.Presenter, {
  present: (event) => {
    if (event._tag !== "InvalidInvocation") return CliOutput.defaultPresenter.present(event)
    const lines = event.errors.map(({ message }) => `blockwatcher: ${message}`)
    return Console.error([...lines, `Run ${event.commandPath.join(" ")} --help for usage.`].join("\n"))
  },
} satisfies CliOutput.Presenter)
