import type { FaultKind } from "./catalog.ts"
import type { NodeFault } from "./fault.ts"
import type { SimulatedNode } from "./node.ts"
import type { Random } from "./random.ts"

export interface MischiefOptions {
  readonly random: Random
  readonly kinds: ReadonlyArray<FaultKind>
  /** The maximum number of faulty nodes at a time. */
  readonly most: number
  /** The minimum and maximum duration of a fault, in steps. */
  readonly lasts: readonly [least: number, most: number]
}

/** A fault that began or ended at a node. */
export interface Change {
  readonly node: SimulatedNode
  readonly fault: NodeFault
  readonly began: boolean
}

interface Active {
  readonly node: SimulatedNode
  readonly kind: FaultKind
  readonly fault: NodeFault
  readonly until: number
}

/** The probability per step that another node gets a fault, if the limit allows it. */
const CHANCE = 0.25

/** Injects temporary faults, determined by a seed. A node has at most one, and no two nodes have the same kind. */
export class Mischief {
  readonly #nodes: ReadonlyArray<SimulatedNode>
  readonly #options: MischiefOptions
  #active: ReadonlyArray<Active> = []
  #step = 0

  constructor(nodes: ReadonlyArray<SimulatedNode>, options: MischiefOptions) {
    this.#nodes = nodes
    this.#options = options
  }

  get active(): ReadonlyArray<Pick<Active, "node" | "fault">> {
    return this.#active
  }

  /** Ends expired faults, and may start a new one. */
  step(): ReadonlyArray<Change> {
    const { random, kinds, most, lasts } = this.#options
    this.#step++
    const changes = this.#end(this.#active.filter(({ until }) => until <= this.#step))
    if (this.#active.length >= most || !random.chance(CHANCE)) return changes
    const healthy = this.#nodes.filter((node) => this.#active.every((active) => active.node !== node))
    const unused = kinds.filter((kind) => this.#active.every((active) => active.kind !== kind))
    if (healthy.length === 0 || unused.length === 0) return changes
    const node = random.pick(healthy)
    const kind = random.pick(unused)
    const fault = kind.make(random)
    this.#active = [...this.#active, { node, kind, fault, until: this.#step + random.between(...lasts) }]
    node.misbehave(fault)
    return [...changes, { node, fault, began: true }]
  }

  /** Ends all faults. */
  heal(): ReadonlyArray<Change> {
    return this.#end(this.#active)
  }

  #end(over: ReadonlyArray<Active>): ReadonlyArray<Change> {
    this.#active = this.#active.filter((active) => !over.includes(active))
    for (const { node, fault } of over) node.faults.delete(fault)
    return over.map(({ node, fault }) => ({ node, fault, began: false }))
  }
}
