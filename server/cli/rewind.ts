import { Effect, Option, Schema } from "effect"
import { Command, Flag } from "effect/cli"
import { common, operation, print, send } from "./client/command.ts"

const REWIND = operation(
  `mutation ($id: ID!, $to: BigInt!, $moveStart: Boolean) {
    rewindNetwork(id: $id, to: { primary: $to }, moveStart: $moveStart) { id state }
  }`,
  Schema.Struct({ rewindNetwork: Schema.Struct({ id: Schema.String, state: Schema.String }) }),
)

export const rewind = Command.make(
  "rewind",
  {
    ...common,
    network: Flag.String("network").pipe(Flag.withDescription("The network to rewind.")),
    to: Flag.Int("to").pipe(Flag.withDescription("The last block whose matches are kept.")),
    moveStart: Flag.Boolean("move-start").pipe(
      Flag.withDescription("Allows a block before the network's start, and moves the start there."),
      Flag.optional,
    ),
  },
  Effect.fnUntraced(function* ({ url, json, network, to, moveStart }) {
    const { rewindNetwork } = yield* send(url, REWIND, { id: Option.some(network), to: Option.some(to), moveStart })
    const text = `network ${network} retracts its matches after block ${to}; the next block to read is ${to + 1}`
    yield* print(json, rewindNetwork, text)
  }),
).pipe(Command.withDescription("Makes a running server retract the matches after a block and read again from there."))
