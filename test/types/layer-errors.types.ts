/* A program can name every error with which a layer or the test kit fails. Only the compiler reads this file. */
import type { Effect, Layer } from "effect"
import * as Runtime from "blockwatcher"
import * as Server from "blockwatcher/server"
import type * as Testing from "blockwatcher/testing"

/** The instances of the error classes that an entry point exports as values, so that `instanceof` works too. */
type ErrorsIn<Entry> = {
  [Name in keyof Entry]: Entry[Name] extends abstract new (...args: never) => infer Instance
    ? Extract<Instance, Error>
    : never
}[keyof Entry]

type FailureOf<Make> = Make extends (...args: never) => infer Made
  ? Made extends Layer.Any
    ? Layer.Error<Made>
    : Effect.Error<Made>
  : never

/** Does not compile if `Failure` has an error that `Entry` does not export, or has no error at all. */
declare const isExportedBy: <Entry>() => <Failure extends ErrorsIn<Entry>>(
  ...isEmpty: [Failure] extends [never] ? [never] : []
) => void

const inRuntime = isExportedBy<typeof Runtime>()
const inServer = isExportedBy<typeof Server>()
const inTesting = isExportedBy<typeof Testing>()

inRuntime<FailureOf<typeof Runtime.Blockwatcher.layer<never>>>()
inRuntime<FailureOf<typeof Runtime.layerSqlite>>()
inRuntime<FailureOf<typeof Runtime.layerPostgres>>()
inRuntime<FailureOf<typeof Runtime.EventStore.layer>>()
inRuntime<FailureOf<typeof Runtime.EventStore.layerRuntime>>()
inRuntime<FailureOf<typeof Runtime.EventStore.postgres>>()
inRuntime<FailureOf<typeof Runtime.Actions.layer>>()

inServer<FailureOf<typeof Server.GraphqlServer.layer>>()
Server.GraphqlServer.routes satisfies (...args: never) => Layer.Layer<never, never, unknown>

// `TestKit.layer` fails with what its program's layers fail with, and its steps with errors of their own.
type Chain = Testing.TestChain<"effect">
inTesting<FailureOf<Chain[keyof Chain]>>()
inTesting<FailureOf<Testing.TestKit["Service"]["settled"]>>()

// @ts-expect-error An error of another entry point does not count.
inServer<FailureOf<typeof Runtime.layerSqlite>>()
