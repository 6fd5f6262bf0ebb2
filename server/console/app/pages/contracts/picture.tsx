/* Draws who controls what. An arrow leads from a controller to what it controls. */
import { type EdgeLabel, Graph, type GraphLabel, layout, type NodeLabel, type Point } from "@dagrejs/dagre"
import { useMemo, useState } from "react"
import type { Tone } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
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

type Groups = ReadonlyArray<ReadonlyArray<Mapped>>

interface Box extends NodeLabel {
  readonly title: string
  readonly address: string
  readonly lines: ReadonlyArray<readonly [text: string, tone?: Tone]>
  readonly isWatched: boolean
}

interface Arrow extends EdgeLabel {
  readonly roles: ReadonlySet<string>
  /** It is bad on the way of a single key that has no delay. */
  tone: "bad" | "neutral"
}

const BOX = { width: 200, line: 18, padding: 12 }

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
const labelOf = (roles: ReadonlySet<string>): ReadonlyArray<string> =>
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

/** Lays out the first address of each group, and all who control it. */
const graphOf = (groups: Groups) => {
  const graph = new Graph<GraphLabel, Box, Arrow>()
  graph.setGraph({ rankdir: "LR", nodesep: 12, edgesep: 12, ranksep: 36, marginx: 16, marginy: 16 })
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
  layout(graph)
  return graph
}

/**
 * The line of an arrow. The layout's inner points lie in turn between and in the columns of boxes. The line is level
 * within a column, so that it passes behind no box.
 */
const curveOf = (from: Point, { points = [] }: Arrow, to: Point): string => {
  const half = (Math.sign(to.x - from.x) * BOX.width) / 2
  const inner = points
    .slice(1, -1)
    .flatMap(({ x, y }, i) => (i % 2 === 0 ? [x] : [x - half, x + half]).map((x) => ({ x, y })))
  const all = [{ x: from.x + half, y: from.y }, ...inner, { x: to.x - half * 1.06, y: to.y }]
  const curves = all.slice(1).map(({ x, y }, i) => {
    const middle = (all[i]!.x + x) / 2
    return `C${middle} ${all[i]!.y} ${middle} ${y} ${x} ${y}`
  })
  return `M${from.x + half} ${from.y}${curves.join("")}H${to.x - half}`
}

export const Picture = ({ groups }: { readonly groups: Groups }) => {
  const graph = useMemo(() => graphOf(groups), [groups])
  const [isFitted, setFitted] = useState(true)
  const { width = 0, height = 0 } = graph.graph()
  const arrows = graph
    .edges()
    .map(({ v, w }) => ({
      ...graph.edge(v, w),
      curve: curveOf(graph.node(v) as Point, graph.edge(v, w), graph.node(w) as Point),
    }))
    .toSorted((a, b) => Number(a.tone === "bad") - Number(b.tone === "bad"))
  return (
    <div className="map-frame">
      <Button onPress={() => setFitted(!isFitted)}>{isFitted ? "Full size" : "Fit"}</Button>
      <div
        className="panel map-picture"
        role="img"
        aria-label="The map of control. The table says the same."
        // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- The keyboard must be able to scroll it.
        tabIndex={0}
      >
        <svg viewBox={`0 0 ${width} ${height}`} style={isFitted ? { maxWidth: width, maxHeight: "80vh" } : { width }}>
          {(["neutral", "bad"] as const).map((tone) => (
            <marker
              key={tone}
              id={`arrow-${tone}`}
              data-tone={tone}
              markerUnits="userSpaceOnUse"
              markerWidth="8"
              markerHeight="8"
              refX="8"
              refY="4"
              orient="auto"
            >
              <path d="M0 0L8 4L0 8z" />
            </marker>
          ))}
          {arrows.map(({ curve, tone }, i) => (
            <path key={i} data-tone={tone} d={curve} markerEnd={`url(#arrow-${tone})`} />
          ))}
          {arrows.flatMap(({ roles, x, y = 0 }, i) =>
            labelOf(roles).map((role, line, { length }) => (
              <text key={`${i} ${role}`} x={x} y={y + 14 * (line - length / 2) + 11}>
                {role}
              </text>
            )),
          )}
          {graph.nodes().map((id) => {
            const { x = 0, y = 0, title, address, lines, isWatched, ...size } = graph.node(id)
            const worst = (["bad", "warning"] as const).find((tone) => lines.some((line) => line[1] === tone))
            return (
              <foreignObject
                key={id}
                x={x - size.width / 2}
                y={y - size.height / 2}
                width={size.width}
                height={size.height}
              >
                <div
                  className="map-box"
                  data-tone={worst}
                  data-watched={isWatched || undefined}
                  title={`${title}\n${address}`}
                >
                  <strong>{title}</strong>
                  {lines.map(([text, tone]) => (
                    <span key={text} data-tone={tone}>
                      {text}
                    </span>
                  ))}
                </div>
              </foreignObject>
            )
          })}
        </svg>
      </div>
    </div>
  )
}
