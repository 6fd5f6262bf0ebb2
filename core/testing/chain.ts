/* The blocks of the chains that a test drives. */
import { randomInt } from "node:crypto"
import { Signal } from "../base/signal.ts"
import type { BlockTime } from "../model/block-time.ts"
import type { ChainDepth } from "../model/confirmations.ts"
import type { EventShape, Fields } from "../model/fields.ts"
import type { SourcePlugin } from "../plugin/contract/source.ts"
import type { SupervisedNetwork } from "../runtime/network/supervised-network.ts"

/** The time between two blocks, in ms. */
const BLOCK_MS = 1000

/** Makes the number from which the hashes of a block or an event follow. It is random, so no two forks or tests share one. */
export const newSalt = (): number => randomInt(1, 2 ** 40)

/** An event as a test wrote it. It is the same transaction in whichever block it is mined. */
export interface WrittenEvent {
  readonly monitor: string
  readonly written: Readonly<Record<string, unknown>>
  readonly salt: number
}

/** An event in a block, with all the fields that its monitor sees. */
export interface MinedEvent extends WrittenEvent {
  readonly selector: unknown
  readonly shape: EventShape
  readonly fields: Fields
  /** Whether the selector of its own monitor selects it, apart from lists. */
  readonly isSelected: boolean
}

export interface Block extends BlockTime {
  readonly time: number
  readonly salt: number
  readonly events: ReadonlyArray<MinedEvent>
}

/** The running network that reads a chain. */
export interface ChainReader {
  readonly network: SupervisedNetwork["Service"]
  readonly plugin: SourcePlugin
  readonly config: unknown
}

const emptyBlock = (primary: number, time: number): Block => {
  const salt = newSalt()
  return { primary, time, salt, hash: String(salt), events: [] }
}

/** The chain of one network. */
export class Chain {
  readonly blocks: Array<Block> = [emptyBlock(0, Date.now())]
  safe = 0
  finalized = 0
  /** Null until the network's source has run. */
  reader: ChainReader | null = null
  /** How many polls were asked of the source, and the last of them whose blocks are all committed. */
  readonly polls = { asked: 0, answered: -1 }
  readonly pollAsked = new Signal()

  get head(): Block {
    return this.blocks.at(-1)!
  }

  get depth(): ChainDepth {
    return { latest: this.head.primary, safe: this.safe, finalized: this.finalized }
  }

  /** Makes an empty block that can follow the head. */
  nextBlock(afterMs = BLOCK_MS): Block {
    return emptyBlock(this.head.primary + 1, this.head.time + afterMs)
  }

  mine(count: number): void {
    for (let mined = 0; mined < count; mined++) this.blocks.push(this.nextBlock())
  }

  /** Replaces the newest blocks with empty ones, and returns their events. */
  reorganise(depth: number): ReadonlyArray<WrittenEvent> {
    const dropped = this.blocks.splice(-depth)
    this.safe = Math.min(this.safe, this.head.primary)
    this.mine(depth)
    return dropped.flatMap(({ events }) => events.map(({ monitor, written, salt }) => ({ monitor, written, salt })))
  }

  askForPoll(): void {
    this.polls.asked++
    this.pollAsked.notify()
  }
}
