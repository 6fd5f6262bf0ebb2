import { Effect, Schedule } from "effect"
import { Conflict, NotFound } from "../../definitions/error.ts"
import { describeHolder } from "../../storage/holder.ts"
import { type ClusterOperations, describeTarget, type Server, type ClusterRecipient } from "./cluster.ts"
import { Unreachable } from "./error.ts"
import { serverOf } from "./leases.ts"
import { IDLE_LOAD } from "./load.ts"
import type { Parts } from "./local-server.ts"
import { BETWEEN_OWNERS, Drain, Move, refusalFor } from "./messages.ts"

/** The members as last seen. A server that has stopped is listed until it owns nothing. */
export const listServers = ({ self, remotes, leases }: Parts["Service"]): ReadonlyArray<Server> => {
  const owned = Map.groupBy(leases.rows().values(), ({ holder }) => serverOf(holder))
  const server = ({ address, since }: Pick<Server, "address" | "since">, draining: boolean, reachable: boolean) => {
    const networks = (owned.get(address) ?? []).map(({ network }) => network).toSorted()
    const load = networks.reduce((sum, id) => sum + (self.entries.get(id)?.load ?? IDLE_LOAD), 0)
    return { address, networks, load: Math.round(load * 100) / 100, since, draining, reachable }
  }
  const others = [...remotes.all.values()]
    .filter(({ address, refuses }) => !refuses || owned.has(address))
    .map((remote) => server(remote, remote.member?.draining ?? false, remote.member !== null))
  return [server(self, self.isDraining(), true), ...others].toSorted((a, b) => (a.address < b.address ? -1 : 1))
}

/** How many servers may be sending. One that does not answer counts for as long as it owns a network. */
export const liveServers = (parts: Parts["Service"]): number =>
  listServers(parts).filter(({ reachable, networks }) => reachable || networks.length > 0).length

const outside = (holder: string) =>
  `it is run by ${describeHolder(holder)}, which ${serverOf(holder) === null ? "is not in the cluster" : "has the same cluster address as this server"}`

export const makeOperations = (parts: Parts["Service"]): ClusterOperations => {
  const { self, remotes, leases, transport } = parts

  const routeTo = (holder: string) =>
    holder !== self.holder && serverOf(holder) === self.address ? null : serverOf(holder)

  const findServer = (address: string) =>
    Effect.suspend(() => {
      const all = listServers(parts)
      const found = all.find((server) => server.address === address)
      if (found !== undefined) return Effect.succeed(found)
      return Effect.fail(new NotFound({ resource: `server "${address}"`, known: all.map((server) => server.address) }))
    })

  const addressOf = Effect.fnUntraced(function* (target: ClusterRecipient) {
    const unreachable = (reason: string) => new Unreachable({ target: describeTarget(target), sent: false, reason })
    if ("server" in target) {
      const isMember = target.server === self.address || remotes.all.has(target.server)
      return isMember ? target.server : yield* unreachable("it is not in the cluster")
    }
    if (leases.holderOf(target.ownerOf) === null) yield* leases.refresh
    const holder = leases.holderOf(target.ownerOf)
    if (holder === null) return yield* unreachable("the network has no owner at the moment")
    return routeTo(holder) ?? (yield* unreachable(outside(holder)))
  })

  const tryMove = Effect.fnUntraced(function* (network: string, to: string) {
    yield* leases.refresh
    if (!self.entries.has(network) && !leases.rows().has(network)) {
      return yield* new NotFound({ resource: `network "${network}"`, known: [...self.entries.keys()] })
    }
    const holder = leases.holderOf(network)
    if (holder === null) return BETWEEN_OWNERS
    const owner = routeTo(holder)
    return owner === null ? refusalFor(outside(holder)) : yield* transport.ask(owner, Move, { network, to, pin: true })
  })

  return {
    address: self.address,
    servers: Effect.sync(() => listServers(parts)),
    moveNetwork: Effect.fnUntraced(function* (network, to) {
      yield* findServer(to)
      const refusal = yield* tryMove(network, to).pipe(
        Effect.repeat({
          while: (answer) => answer?.code === "between_owners",
          schedule: Schedule.passthrough(Schedule.spaced("100 millis")),
          times: 100,
        }),
        Effect.catchTag("Unreachable", ({ message }) => Effect.succeed(refusalFor(message))),
      )
      if (refusal !== null)
        return yield* new Conflict({ reason: `cannot move network "${network}": ${refusal.reason}` })
      yield* leases.refresh
    }),
    drainServer: Effect.fnUntraced(function* (address, draining) {
      yield* findServer(address)
      const refusal = yield* transport
        .ask(address, Drain, { draining })
        .pipe(Effect.mapError((cause) => new Conflict({ reason: cause.message, cause })))
      if (refusal !== null)
        return yield* new Conflict({ reason: `server ${address} is not drained: ${refusal.reason}` })
      yield* Effect.andThen(remotes.refresh(address), leases.refresh)
      return yield* findServer(address)
    }),
    request: (target, topic, body) =>
      Effect.flatMap(addressOf(target), (address) => transport.request(address, topic, body)),
    handle: transport.handle,
  }
}
