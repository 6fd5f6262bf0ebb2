/*
 * Makes the networks of one chain agree on the head at a change of a list of recipients.
 *
 * If an address moves between ledgers on two networks, each applies rule 3 of flow/lists/mined-blocks.ts by itself, so each
 * records the changes of both lists. Their nodes may differ by a block, which would then count for both ledgers or for
 * neither. So the network that uses the list finds the head, and the other copies it. If the first is paused or its node is
 * down, the other finds the head, and the first copies it later.
 */
import { Clock, Effect } from "effect"
import type { HeadlessMark } from "../../../flow/lists/network-marks.ts"
import { OwnedNetwork } from "../../../flow/ownership/owned-network.ts"
import { HEAD_POLL, HEAD_WAIT_MS, type ListHeads } from "../../../storage/operations/lists.ts"
import { SupervisedNetwork } from "../supervised-network.ts"

/** How long to wait for another network's head. It leaves time to ask a node while the caller of the change still waits. */
const SIBLING_WAIT_MS = HEAD_WAIT_MS / 2

/** Gives a network the heads that the other networks of its chain have found. */
export const makeSiblingHeads = Effect.gen(function* () {
  const { network, storage } = yield* OwnedNetwork
  const { catalog } = yield* SupervisedNetwork
  const uses = (id: string, list: string) => catalog.totals.get(id)?.listsOfParties.has(list) === true

  const untilFound = Effect.fnUntraced(function* (networks: ReadonlyArray<string>, seq: number) {
    while (true) {
      const found = catalog.lists.headsFound.next
      const times = yield* storage.headlessSince(networks, seq - 1, seq)
      const now = yield* Clock.currentTimeMillis
      if (times.every((since) => now - since >= SIBLING_WAIT_MS)) return
      yield* Effect.timeoutOption(found, HEAD_POLL)
    }
  })

  const headsOf = Effect.fnUntraced(function* (changes: ReadonlyArray<HeadlessMark>, emitted: number) {
    const heads = new Map<number, ListHeads>()
    for (const [list, ofList] of Map.groupBy(changes, (change) => change.list)) {
      const isOwn = uses(network, list)
      const others = catalog.siblingsOf(network).filter((other) => uses(other, list) !== isOwn)
      if (others.length === 0) continue
      const seqs = new Set(ofList.map(({ seq }) => seq))
      const last = ofList.at(-1)!.seq
      if (!isOwn) yield* untilFound(others, last)
      for (const { seq, changedAt, minHead, maxHead } of yield* storage.listMarks(others, ofList[0]!.seq - 1, last)) {
        if (!seqs.has(seq)) continue
        if (minHead !== null && maxHead !== null)
          heads.set(seq, { seq, minHead, maxHead: isOwn ? Math.max(maxHead, emitted) : maxHead })
        // The list's network has never caught up, so the change applies at once there.
        else if (!isOwn && changedAt === null && !heads.has(seq)) heads.set(seq, { seq, minHead: -1, maxHead: -1 })
      }
    }
    return [...heads.values()]
  })

  return {
    /** Whether this network's payment monitors use the changed list. Otherwise those of another network do. */
    isOwn: ({ list }: HeadlessMark) => uses(network, list),
    /** The heads to copy for some of the changes. `emitted` is the last primary that the source has emitted. */
    headsOf,
  }
})
