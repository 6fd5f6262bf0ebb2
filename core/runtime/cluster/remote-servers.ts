import { Clock, Effect, FiberMap, Result } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import { Signal } from "../../base/signal.ts"
import { serverOf } from "./leases.ts"
import { Changed, GetReport, type NetworkReport, type Report } from "./messages.ts"
import { isRefusal } from "./tls.ts"
import type { Transport } from "./transport.ts"

/** A server that answers, as of its last report. */
export interface Member extends Omit<Report, "networks"> {
  readonly address: string
  readonly networks: ReadonlyMap<string, NetworkReport>
}

export const memberOf = (address: string, report: Report): Member => ({
  ...report,
  address,
  networks: new Map(report.networks.map((network) => [network.id, network])),
})

/** Another server. */
export interface RemoteServer {
  readonly address: string
  /** When it joined, or when it was first seen if it never answered. */
  since: number
  /** Null while it does not answer. */
  member: Member | null
  /** Why the server does not answer, if that is known. */
  problem: string | null
  /** Whether nothing listens at its address. */
  refuses: boolean
  readonly announce: Signal
}

const POLL_MS = 1_000
const RETRY_MS = 250

/** Follows the reports of the other servers. `onChange` is called when one comes, goes or announces a change. */
export const makeRemoteServers = Effect.fnUntraced(function* (
  self: string,
  transport: Transport,
  onChange: () => void,
) {
  const remotes = new Map<string, RemoteServer>()
  const fibers = yield* FiberMap.make<string>()
  const clock = yield* Clock.Clock

  const lose = Effect.fnUntraced(function* (remote: RemoteServer, problem: string, refuses: boolean) {
    const { address, member, problem: before } = remote
    Object.assign(remote, { member: null, problem, refuses })
    if (problem === before) return
    onChange()
    // The next try tells a server that has stopped from one that is cut off.
    if (member !== null && !refuses) return
    yield* refuses
      ? Effect.logInfo(`server ${address} has left the cluster: ${problem}`)
      : Effect.logWarning(`server ${address} cannot be reached: ${problem}`)
  })

  const poll = Effect.fnUntraced(function* (remote: RemoteServer) {
    const answer = yield* Effect.result(transport.ask(remote.address, GetReport, {}))
    if (Result.isFailure(answer)) return yield* lose(remote, answer.failure.reason, isRefusal(answer.failure.cause))
    const { holder, since } = answer.success
    if (serverOf(holder) !== remote.address) {
      return yield* lose(remote, `its address leads to server ${serverOf(holder)}; give each server its own`, false)
    }
    const isNew = remote.member?.holder !== holder
    Object.assign(remote, { member: memberOf(remote.address, answer.success), since, problem: null, refuses: false })
    if (!isNew) return
    remote.announce.notify()
    onChange()
    yield* Effect.logInfo(`connected to server ${remote.address}`)
  })

  const follow = (remote: RemoteServer) => {
    const pause = () =>
      remote.member === null
        ? Effect.sleep(RETRY_MS)
        : Effect.raceFirst(Effect.sleep(POLL_MS), transport.disconnected(remote.address))
    const announce = Effect.ignore(transport.ask(remote.address, Changed, { address: self }))
    return Effect.all(
      [
        backgroundJob("follow another server", poll(remote), { after: pause }),
        backgroundJob("announce changes to another server", announce, { before: () => remote.announce.wait() }),
      ],
      { concurrency: 2 },
    )
  }

  const add = Effect.fnUntraced(function* (address: string) {
    if (address === self || remotes.has(address)) return
    const since = clock.currentTimeMillisUnsafe()
    const remote: RemoteServer = { address, since, member: null, problem: null, refuses: false, announce: new Signal() }
    remotes.set(address, remote)
    yield* FiberMap.run(fibers, address, follow(remote))
  })

  const refresh = (address: string) =>
    Effect.suspend(() => {
      const remote = remotes.get(address)
      return remote === undefined ? Effect.void : poll(remote)
    })

  yield* transport.on(Changed, ({ address }) =>
    add(address).pipe(Effect.andThen(refresh(address)), Effect.map(onChange), Effect.as(null)),
  )

  return {
    all: remotes as ReadonlyMap<string, Readonly<RemoteServer>>,
    members: () => [...remotes.values()].flatMap(({ member }) => member ?? []),
    /** Asks a server for its report now. */
    refresh,
    /** Has the others read this server's report and the leases again. */
    announce: () => remotes.forEach((remote) => remote.announce.notify()),
    /** Follows these servers. Others are forgotten once they stop answering. */
    track: Effect.fnUntraced(function* (addresses: ReadonlySet<string>) {
      for (const address of addresses) yield* add(address)
      for (const { address, problem } of remotes.values()) {
        if (problem === null || addresses.has(address)) continue
        remotes.delete(address)
        yield* FiberMap.remove(fibers, address)
      }
    }),
  }
})

export type RemoteServers = Effect.Success<ReturnType<typeof makeRemoteServers>>
