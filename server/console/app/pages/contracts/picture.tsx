/* Draws who controls what: as one diagram, or on a phone as a tree for each address. */
import type { Point } from "@dagrejs/dagre"
import { useMemo, useState } from "react"
import { Button } from "../../ui/button.tsx"
import { useIsPhone } from "../../ui/phone.tsx"
import { type Arrow, BOX, type Box, type ControlGraph, graphOf, type Groups, labelOf } from "./graph.ts"

const LABEL = "The map of control. The table says the same."

const PartyBox = ({ box: { title, address, lines, isWatched } }: { readonly box: Box }) => (
  <div
    className="map-box"
    data-tone={["bad", "warning"].find((tone) => lines.some((line) => line[1] === tone))}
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
)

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

const Diagram = ({ graph }: { readonly graph: ControlGraph }) => {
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
        aria-label={LABEL}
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
            const { x = 0, y = 0, ...size } = graph.node(id)
            return (
              <foreignObject
                key={id}
                x={x - size.width / 2}
                y={y - size.height / 2}
                width={size.width}
                height={size.height}
              >
                <PartyBox box={graph.node(id)} />
              </foreignObject>
            )
          })}
        </svg>
      </div>
    </div>
  )
}

/**
 * Draws a box with its controllers below it. The controllers of a party are drawn only where it is nearest to the root,
 * which also ends cycles.
 */
const Tree = ({ graph, root }: { readonly graph: ControlGraph; readonly root: string }) => {
  const holdersOf = (id: string) => graph.predecessors(id) ?? []
  const parents = new Map<string, string | null>([[root, null]])
  // The loop also visits the holders that it adds.
  for (const id of parents.keys()) for (const holder of holdersOf(id)) if (!parents.has(holder)) parents.set(holder, id)
  const branchesOf = (id: string) =>
    holdersOf(id).map((holder) => (
      <div key={holder} className="map-branch" data-immediate={graph.edge(holder, id).tone === "bad" || undefined}>
        <p className="hint">{labelOf(graph.edge(holder, id).roles).join(", ")}</p>
        <PartyBox box={graph.node(holder)} />
        {parents.get(holder) === id && branchesOf(holder)}
      </div>
    ))
  return (
    <div>
      <PartyBox box={graph.node(root)} />
      {branchesOf(root)}
    </div>
  )
}

export const Picture = ({ groups }: { readonly groups: Groups }) => {
  const graph = useMemo(() => graphOf(groups), [groups])
  if (!useIsPhone()) return <Diagram graph={graph} />
  const roots = groups.map(([first]) => first!.network + first!.parties[0]!.address)
  return (
    <div className="panel padded stack map-trees" role="img" aria-label={LABEL}>
      <p className="muted">Each address stands above its controllers.</p>
      {roots.map((root) => (
        <Tree key={root} graph={graph} root={root} />
      ))}
    </div>
  )
}
