import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { StoredProposal } from "../../../../../support/safe-service.ts"
import { addThief, ALICE, BOB, OWNERS, startSafeWatch } from "./safe-watch.ts"

const NEVER_SHOWN = "Its queue never showed"

it.live("the message of a transaction that the queue never showed says so, if several had to sign it", () =>
  Effect.gen(function* () {
    const harness = yield* startSafeWatch()
    const { service, propose, looks } = harness
    const safe = yield* harness.deploySafe(OWNERS, 2)
    yield* harness.watch([safe], { "safe-executed": true })
    const run = Effect.fnUntraced(function* (proposal: StoredProposal) {
      yield* harness.execute(proposal)
      const isOfRun = ({ title, fields }: ReturnType<typeof harness.messages>[number]) =>
        title.endsWith("ran a transaction") && fields.some(({ value }) => value === proposal.safeTxHash)
      return (yield* harness.until("the run is told", () => Effect.sync(() => harness.messages().find(isOfRun)))).text
    })
    const signElsewhere = (call: Parameters<typeof propose>[1]) =>
      Effect.map(propose(safe, call, [ALICE, BOB]), () => service.proposals.pop()!)

    const shown = yield* propose(safe, { to: BOB.address }, [ALICE, BOB])
    yield* harness.told(shown)
    assert.notInclude(yield* run(shown), NEVER_SHOWN)

    service.state.failure = (response) => response.writeHead(503).end()
    yield* looks(safe, 1)
    assert.notInclude(yield* run(yield* signElsewhere({ to: BOB.address, nonce: 1n })), NEVER_SHOWN)

    // This one lowers the threshold to one.
    service.state.failure = null
    yield* looks(safe, 1)
    assert.include(yield* run(yield* signElsewhere({ to: safe, data: addThief, nonce: 2n })), NEVER_SHOWN)
    yield* looks(safe, 1)
    assert.notInclude(yield* run(yield* signElsewhere({ to: BOB.address, nonce: 3n })), NEVER_SHOWN)
  }),
)
