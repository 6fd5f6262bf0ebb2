export interface Placeable {
  readonly id: string
  readonly load: number
  /** Null if no server owns it. */
  readonly server: string | null
  /** The servers on which it may run. Without any, it stays where it is. */
  readonly candidates: ReadonlyArray<string>
}

/** The share of its load by which a move must relieve a server. */
export const TOLERANCE = {
  /** The tolerance after servers or networks came or went, or after `steady` was exceeded. */
  rebalancing: 0.05,
  /** The tolerance while the servers and networks stay the same. It is wide, so that varying loads move nothing. */
  steady: 0.25,
}

/**
 * Returns the new server of each network that should move. Networks that need a server get the least loaded one, heaviest
 * first. Then the move that evens the loads most is made, until none is worth it. Each lowers the sum of the squared loads,
 * so plans cannot go round in circles.
 */
export const plan = (networks: ReadonlyArray<Placeable>, tolerance: number): ReadonlyMap<string, string> => {
  const placed = new Map<Placeable, string>()
  const loads = new Map<string, number>()
  const loadOf = (server: string) => loads.get(server) ?? 0
  const leastLoaded = ({ candidates }: Placeable) => candidates.reduce((a, b) => (loadOf(b) < loadOf(a) ? b : a))
  const put = (network: Placeable, server: string) => {
    const from = placed.get(network)
    if (from !== undefined) loads.set(from, loadOf(from) - network.load)
    loads.set(server, loadOf(server) + network.load)
    placed.set(network, server)
  }

  for (const network of networks) {
    const { server, candidates } = network
    if (server !== null && (candidates.length === 0 || candidates.includes(server))) put(network, server)
  }
  const movable = networks.filter(({ candidates }) => candidates.length > 0).toSorted((a, b) => b.load - a.load)
  for (const network of movable) if (!placed.has(network)) put(network, leastLoaded(network))

  while (true) {
    let best: Placeable | null = null
    let bestGain = 0
    for (const network of movable) {
      const from = loadOf(placed.get(network)!)
      const relief = from - (loadOf(leastLoaded(network)) + network.load)
      if (relief <= tolerance * from || relief * network.load <= bestGain) continue
      best = network
      bestGain = relief * network.load
    }
    if (best === null) break
    put(best, leastLoaded(best))
  }
  return new Map([...placed].flatMap(([{ id, server }, to]) => (to === server ? [] : [[id, to]])))
}
