import { Effect, Option } from "effect"
import { Command } from "effect/cli"
import type { Released, ReleaseOptions } from "../../../../core/model/for-server.ts"
import { loadMigrations, loadRelease } from "../../../../core/storage/for-server.ts"
import { readAddress } from "../../client/address.ts"
import { CommandFailed } from "../../client/command-failed.ts"
import { common, print, send } from "../../client/command.ts"
import { isServerUp } from "../../client/is-up.ts"
import { operation } from "../../client/operation.ts"
import { withHelp } from "../../terminal/help.ts"
import { environmentWithoutSeeds, flag, loadDatabase, logsToStderr } from "./shared.ts"
import { describeSteps } from "./steps.ts"

const RELEASE = operation(`mutation ($reading: Boolean, $nothingLost: Boolean) {
  releaseHold(reading: $reading, nothingLost: $nothingLost) { released steps hold { text } }
}`)

type Outcome = Omit<Released, "hold"> & { readonly hold: { readonly text: string } | null }

const releaseAtServer = Effect.fnUntraced(function* (
  url: Option.Option<string>,
  { reading, nothingLost }: ReleaseOptions,
) {
  const { releaseHold } = yield* send(url, RELEASE, {
    reading: Option.some(reading),
    nothingLost: Option.some(nothingLost),
  })
  const address = yield* readAddress(url, { withToken: false })
  return { place: `the database of ${new URL(address.url).origin}`, outcome: releaseHold as Outcome }
})

const releaseWithoutServer = Effect.fnUntraced(function* (options: ReleaseOptions) {
  const { name, migrations } = yield* loadDatabase
  const executed = yield* Effect.mapError(
    migrations,
    (cause) => new CommandFailed({ cause, reason: `no server answers, and ${cause.message}, or pass --url` }),
  )
  const [{ needsUpgrade }, { storageLayer }, { releaseInDatabase }] = yield* Effect.promise(() =>
    Promise.all([loadMigrations(), import("../../runtime/storage.ts"), loadRelease()]),
  )
  // Opening it would migrate it, and so lock the running release out.
  if (needsUpgrade(executed))
    return yield* new CommandFailed({
      reason: `database ${name} is of an older release. Start this release on it first, or use that release's command`,
    })
  const { database } = yield* environmentWithoutSeeds
  const { hold, ...rest } = yield* Effect.provide(releaseInDatabase(options), [storageLayer(database), logsToStderr])
  return { place: name, outcome: { ...rest, hold: hold && { text: hold.text } } }
})

function* describeRelease({ released, hold, steps }: Outcome, place: string): Iterable<string> {
  if (!released) yield `Nothing in ${place} was waiting for this release.`
  else if (hold !== null) yield `Released a part of the hold in ${place}. The audit log has your release.`
  else
    yield `Released the hold in ${place}. With that you have stated that the books are right, and the audit log has your statement.`
  if (hold !== null) yield `Still, ${hold.text}.`
  if (steps.length > 0) yield* describeSteps(steps)
}

export const release = Command.make(
  "release",
  {
    reading: flag("reading", "After a restore, lets only the networks go on, while payouts still wait."),
    nothingLost: flag(
      "nothing-lost",
      "States that the database has all the data that it last had, as after a crash or a planned move.",
    ),
    ...common,
  },
  Effect.fnUntraced(function* ({ url, json, ...options }) {
    const hasServer = Option.isSome(url) || (yield* isServerUp)
    const { place, outcome } = hasServer ? yield* releaseAtServer(url, options) : yield* releaseWithoutServer(options)
    yield* print(json, outcome, [...describeRelease(outcome, place)].join("\n"))
  }),
).pipe(
  withHelp({
    summary: "Ends the hold that stops payouts and ledgers while the database is in doubt.",
    details:
      "A release is your statement that the books are right, so first follow the steps that `status` shows. " +
      "If no server answers, it works on the database of BLOCKWATCHER_DATABASE_URL.",
    examples: ["release", "release --reading", "release --nothing-lost"],
  }),
)
