/* The boxes and arrows of the map of control. An arrow leads from a controller to what it controls. */
import { type EdgeLabel, Graph, type GraphLabel, layout, type NodeLabel } from "@dagrejs/dagre"
import type { Tone } from "../../ui/badge.tsx"
import { counted, shortHex, visible } from "../../ui/values.tsx"
import {
  type Actor,
  actorsOf,
  byAddress,
  byRole,
  delayText,
  immediateLinksOf,
  isImmediate,
  isOpaque,
  linksOf,
  type Party,
  unknownParty,
} from "./actors.ts"
import { byVerdict, FEW, titleOf, toneOf } from "./control.tsx"

/** A watched address with all who control it. */
export interface Mapped {
  readonly network: string
  /** The address itself, and then its controllers. */
  readonly parties: ReadonlyArray<Party>
  readonly actors: ReadonlyArray<Actor>
  /** Its control in sentences. */
  readonly steps: ReadonlyArray<string>
  /** Whether an inspection has given its parties. */
  readonly isKnown: boolean
}

export type Groups = ReadonlyArray<ReadonlyArray<Mapped>>

export interface Box extends NodeLabel {
  readonly title: string
  readonly address: string
  readonly lines: ReadonlyArray<readonly [text: string, tone?: Tone]>
  readonly isWatched: boolean
}

export interface Arrow extends EdgeLabel {
  readonly roles: ReadonlySet<string>
  /** It is bad on the way of a single key that has no delay. */
  tone: "bad" | "neutral"
}

export type ControlGraph = Graph<GraphLabel, Box, Arrow>

const MARGIN = 16

export const BOX = { width: 200, line: 18, padding: 12 }

/** Begins the address of a box that stands for many holders. */
const CROWD = "Holders at "

/**
 * Replaces the many holders of a party's roles by one party, which is as dangerous as the worst of them. The holders of
 * the rarest roles keep their boxes, and so does every holder that has controllers of its own.
 */
const withCrowds = (parties: ReadonlyArray<Party>): ReadonlyArray<Party> => {
  const all = byAddress(parties)
  const folded = parties.flatMap((party): ReadonlyArray<Party> => {
    let room = FEW
    const ends = party.powers.filter(({ holder }) => linksOf(all.get(holder)!).length === 0)
    const many = byRole(ends)
      .filter(({ length }) => (room -= length) < 0)
      .flat()
    const count = new Set(many.map(({ holder }) => holder)).size
    if (count < 2) return [party]
    const keys = many.filter(({ holder }) => all.get(holder)!.obeys === "KEY")
    const { delay } = keys.find((key) => !key.delay) ?? keys[0] ?? many[0]!
    const crowd = unknownParty(CROWD + party.address, counted(count, "known holder"))
    const joint = byRole(many).map(([first]) => ({ ...first!, holder: crowd.address, delay }))
    return [
      { ...party, powers: [...new Set(party.powers).difference(new Set(many)), ...joint] },
      { ...crowd, obeys: keys.length > 0 ? "KEY" : null, mayObeyOthers: false },
    ]
  })
  const linked = new Set(folded.flatMap(linksOf).map(({ holder }) => holder))
  return folded.filter(({ address }, i) => i === 0 || linked.has(address))
}

/** The lines of an arrow's label. */
export const labelOf = (roles: ReadonlySet<string>): ReadonlyArray<string> =>
  roles.size > FEW ? [counted(roles.size, "role")] : [...roles]

/**
 * Describes a party. `group` holds the watched addresses for which it stands, and is empty for a mere controller.
 * `alone` is set for a key that can act without a delay.
 */
const boxOf = (party: Party, group: ReadonlyArray<Mapped>, alone: Actor | undefined): Box => {
  const { address, name, noun, rule, obeys } = party
  const [watched] = group
  const isKey = obeys === "KEY"
  const isShown = name === null || address.startsWith(CROWD) || name.includes(shortHex(address))
  const lines: Array<Box["lines"][number]> = []
  if (group.length > 1) lines.push([`and ${group.length - 1} more, controlled alike`])
  else if (!isShown) lines.push([`${isKey ? "key" : noun} ${shortHex(address)}`])
  if (rule !== null && !isKey) lines.push([visible(rule)])
  if (watched?.isKnown === false) lines.push(["Control is unknown", "warning"])
  else if (watched)
    lines.push(
      ...byVerdict(watched.actors)
        .slice(0, FEW)
        .map(([text, [actor]]) => [text, toneOf(actor!)] as const),
    )
  else if (alone) lines.push([`Can act alone, ${delayText(alone)}`, "bad"])
  else if (isOpaque(party)) lines.push(["Its control is not known"])
  const title = name === null ? `${isKey ? "key" : noun} ${titleOf(party)}` : titleOf(party)
  const height = BOX.padding + BOX.line * (1 + lines.length)
  return { title, address, lines, isWatched: watched !== undefined, width: BOX.width, height }
}

/**
 * Places the boxes, with all that control nothing in the last column. The layout would put a contract without a
 * controller into the first column, among the keys, so a temporary box at the end pulls them there.
 */
const layOut = (graph: ControlGraph): void => {
  const ends = graph.sinks()
  const weight = graph.edgeCount() + 1
  const anchor = "anchor"
  graph.setNode(anchor, { title: "", address: "", lines: [], isWatched: false, width: 0, height: 0 })
  for (const id of ends) graph.setEdge(id, anchor, { roles: new Set(), tone: "neutral", weight })
  layout(graph)
  graph.removeNode(anchor)
  graph.graph().width = Math.max(...graph.nodes().map((id) => graph.node(id).x!)) + BOX.width / 2 + MARGIN
}

/** Lays out the first address of each group, and all who control it. */
export const graphOf = (groups: Groups): ControlGraph => {
  const graph = new Graph<GraphLabel, Box, Arrow>()
  graph.setGraph({ rankdir: "LR", nodesep: 12, edgesep: 12, ranksep: 36, marginx: MARGIN, marginy: MARGIN })
  const drawn = groups.map(([first]) => ({ network: first!.network, parties: withCrowds(first!.parties) }))
  const watched = new Map(groups.map((group) => [group[0]!.network + group[0]!.parties[0]!.address, group]))
  const alone = new Map(
    drawn.flatMap(({ network, parties }) =>
      actorsOf(parties)
        .filter(isImmediate)
        .map((actor) => [network + actor.party.address, actor]),
    ),
  )
  for (const { network, parties } of drawn)
    for (const party of byAddress(parties).values()) {
      const id = network + party.address
      const group = watched.get(id) ?? []
      // Another inspection may have reached an address that this one has not.
      if (parties.includes(party) || graph.node(id) === undefined)
        graph.setNode(id, boxOf(group[0]?.parties[0] ?? party, group, alone.get(id)))
      for (const { holder, role } of linksOf(party)) {
        const from = network + holder
        if (from === id) continue
        const roles = new Set(graph.edge(from, id)?.roles).add(visible(role))
        const width = Math.max(...labelOf(roles).map(({ length }) => length)) * 7
        graph.setEdge(from, id, { roles, tone: "neutral", width, height: 14 * labelOf(roles).length, labelpos: "c" })
      }
    }
  for (const { network, parties } of drawn)
    for (const [holder, address] of immediateLinksOf(parties))
      if (holder !== address) graph.edge(network + holder, network + address).tone = "bad"
  layOut(graph)
  return graph
}
