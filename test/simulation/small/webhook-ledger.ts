/*
 * A ledger that gets signed webhooks and uses `receive`, behind a proxy that fails. If all its matches are payments, its
 * operator replays only what is never sent automatically: what came back with a restore, or belongs to a former monitor.
 */
import { buffer } from "node:stream/consumers"
import { Effect } from "effect"
import { isAfter, type Match, receive, ReceiveError, type WebhookRequest } from "../../../client/index.ts"
import { DeadLetters, Resources } from "../../../core/index.ts"
import webhook from "../../../plugins/sinks/webhook/index.ts"
import { listen } from "../../support/listen.ts"
import { SECRET } from "../restore/proxy.ts"
import { sleep } from "../world/scheduler.ts"
import { creditOf, nameOf, type PaymentEvent } from "./oracle.ts"
import { addFault, type Ledger, type Scene, STEP_MS } from "./scene.ts"
import { storedNetworks } from "./server.ts"
import { Trigger } from "./trigger.ts"

const SINK = "ledger"

const MISHAPS = ["unavailable", "rate limit", "not found", "too large", "slow", "lost answer", "late request"] as const

const STATUSES = { unavailable: 503, "rate limit": 429, "not found": 404 }

export const startWebhookLedger = Effect.fnUntraced(function* (scene: Scene) {
  const { oracle, log, report } = scene
  const [random, moments] = [scene.randomFor("ledger"), scene.randomFor("webhooks")]
  const getsOnlyPayments = scene.layout.includesPayment
  const tuned = {
    buffer: random.pick(["MEMORY", "DURABLE"]),
    retry: { maxAttempts: random.pick([3, 1000]), initialBackoffMs: 200, maxBackoffMs: 2000 },
    ...random.pick([{}, { concurrency: 4 }, { aggregate: { windowMs: 200, maxBatch: 5 } }]),
  }
  const policies = getsOnlyPayments && random.chance(0.6) ? {} : tuned
  log(`a webhook: ${JSON.stringify(policies)}`)
  const held = new Map<string, Match<PaymentEvent>>()
  const credits = () => Array.from(held.values(), ({ id, event }) => creditOf(id, event))
  const store = new Map<string, string>()
  let failingShare = 0
  let outage: { readonly status: number | null; readonly until: number } = { status: null, until: 0 }
  let restoredAt = 0

  const takeBack = (id: string) => {
    if (!held.has(id)) return report(`${id} is reverted, but not held`)
    log(`the ledger takes back ${nameOf(held.get(id)!.event)}`)
    held.delete(id)
  }

  const book = async (request: WebhookRequest) => {
    for (const change of await receive<PaymentEvent>(request, { secrets: SECRET, store, holds: () => false })) {
      if (change.type === "apply") {
        const { id, monitor, network, event } = change.match
        log(`the ledger credits ${nameOf(event)}, from ${monitor} on ${network}`)
        oracle.checkCredit(event)
        if (held.has(id) || oracle.isDoubled(creditOf(id, event), credits())) report(`doubled: ${nameOf(event)}`)
        held.set(id, change.match)
      } else if (change.type === "revert") takeBack(change.matchId)
      else
        for (const [id, { network, cursor }] of held)
          if (network === change.network && isAfter(cursor, change.after)) takeBack(id)
    }
  }

  const forward = (request: WebhookRequest): Promise<number> =>
    book(request).then(
      () => 200,
      (error) => (error instanceof ReceiveError ? error.status : Promise.reject(error)),
    )

  /** Returns the status, or null to close the connection. */
  const proxy = async (request: WebhookRequest): Promise<number | null> => {
    if (Date.now() < outage.until) return outage.status
    if (!moments.chance(failingShare)) return forward(request)
    const mishap = moments.pick(MISHAPS)
    log(`the proxy: ${mishap}`)
    switch (mishap) {
      case "slow":
        return sleep(moments.between(1, 2 * STEP_MS)).then(() => forward(request))
      case "lost answer":
        return forward(request).then(() => null)
      case "late request":
        setTimeout(() => forward(request), moments.between(1, 10 * STEP_MS))
        return 504
      case "too large":
        // A single payment that is too large is refused for good.
        return getsOnlyPayments && !String(request.body).startsWith('{"type":"digest"') ? 404 : 413
      default:
        return STATUSES[mishap]
    }
  }

  const url = yield* listen(async (request, response) => {
    const body = await buffer(request).catch(() => null)
    const status = body && (await proxy({ headers: request.headers, body }))
    if (status === null) response.destroy()
    else response.writeHead(status).end()
  })

  /** An outage ends only with time, so that it outlasts every retry. */
  const beginOutage = () => {
    const seconds = random.pick([1, 30, 150])
    outage = { status: random.pick([404, 404, 401, 503, null]), until: Date.now() + seconds * 1000 }
    log(`the ledger's proxy answers ${outage.status ?? "nothing"} for ${seconds} s`)
  }

  /** Returns how many dead letters of a network were still to be sent. */
  const replayLeftovers = Effect.fnUntraced(function* (network: string) {
    const letters = yield* DeadLetters
    const monitors = yield* Resources.use((resources) => resources.monitors)
    const isRunning = (monitor: string) => monitors.some(({ id, enabled }) => id === monitor && enabled)
    const { items } = yield* letters.list({ network, first: 1000, after: null })
    const unsent = items.filter(({ node }) => node.replayable || node.warning !== undefined)
    for (const { node } of unsent) {
      const isReplayedByItself = node.setAside === undefined && (node.kind === "retracted" || isRunning(node.monitor))
      if (node.createdAt > restoredAt && isReplayedByItself) continue
      if (node.replayable) yield* letters.replay(node.id)
      else yield* letters.offerRetractions(network, SINK)
    }
    return unsent.length
  })

  const config = { url, signing_secrets: ["env:SECRET"] }
  return {
    sinkId: SINK,
    triggers: [Trigger.ofRequestsTo(url)],
    sharesDatabase: false,
    program: (confirmations) => ({
      plugins: [webhook],
      sink: {
        id: SINK,
        module: "webhook",
        config,
        resets: true,
        ...policies,
        confirmations,
      },
    }),
    steps: (server) => ({
      "fail webhooks": () => {
        failingShare = random.pick([0.3, 0.8])
        addFault(scene, "the ledger's proxy fails", () => (failingShare = 0))
      },
      ...(getsOnlyPayments && { "take the ledger away": beginOutage }),
      "pause or resume the sink": () => {
        const command = random.pick(["pauseSink", "resumeSink", "resumeSink"] as const)
        log(command)
        return server.ask(Resources.use((resources) => resources[command](SINK)))
      },
    }),
    review: Effect.gen(function* () {
      const [resources, letters] = [yield* Resources, yield* DeadLetters]
      if ((yield* resources.sinks)[0]!.state === "PAUSED") yield* resources.resumeSink(SINK)
      let unsent = 0
      for (const network of yield* storedNetworks) {
        if (getsOnlyPayments) {
          unsent += yield* replayLeftovers(network)
        } else {
          yield* letters.offerRetractions(network, SINK)
          yield* letters.replayAll({ network }, 1000)
        }
      }
      return (yield* resources.networks).reduce((all, { inFlightEvents }) => all + inFlightEvents, unsent)
    }),
    noteRestore: () => (restoredAt = Date.now()),
    differences: () => [...oracle.differences(credits())],
  } satisfies Ledger
})
