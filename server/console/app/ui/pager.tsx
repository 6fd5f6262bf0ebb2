import { type ReactNode, useState } from "react"

interface Paging {
  /** The cursor of the page; null on the first. */
  readonly cursor: string | null
  /** The number of the page, from 0. */
  readonly page: number
  readonly forward: (cursor: string) => void
  readonly back: () => void
}

type Cursors = ReadonlyArray<string>

const keptCursors = (key: string): Cursors => (history.state as Record<string, Cursors> | null)?.[key] ?? []

/**
 * The place in a list that is read with cursors. It starts again when the filter changes. The browser's history keeps
 * it, so that going back returns to the same page.
 */
export const usePaging = (filter: object): Paging => {
  const key = JSON.stringify(filter)
  const [state, setState] = useState({ key, cursors: keptCursors(key) })
  const cursors = state.key === key ? state.cursors : keptCursors(key)
  if (state.key !== key) setState({ key, cursors })
  const turnTo = (next: Cursors) => {
    history.replaceState({ ...history.state, [key]: next }, "")
    setState({ key, cursors: next })
  }
  return {
    cursor: cursors.at(-1) ?? null,
    page: cursors.length,
    forward: (cursor) => cursors.includes(cursor) || turnTo([...cursors, cursor]),
    back: () => turnTo(cursors.slice(0, -1)),
  }
}

interface Props {
  readonly paging: Paging
  /** The cursor of the next page, if there is one. */
  readonly next: string | null
  readonly labels?: readonly [back: string, forward: string]
  /** What stands beside the buttons, such as the total. */
  readonly children?: ReactNode
}

/**
 * The buttons for the previous and the next page. Read its pages with `keepPrevious`, so that it stays. At either end,
 * a button is off and keeps the focus.
 */
export const Pager = ({ paging: { page, back, forward }, next, labels = ["Previous", "Next"], children }: Props) => (
  <div className="row spread">
    <span className="muted" role="status">
      {children}
    </span>
    {(page > 0 || next !== null) && (
      <div className="row">
        <span className="muted">Page {page + 1}</span>
        <button type="button" className="button" aria-disabled={page === 0} onClick={back}>
          {labels[0]}
        </button>
        <button type="button" className="button" aria-disabled={next === null} onClick={() => next && forward(next)}>
          {labels[1]}
        </button>
      </div>
    )}
  </div>
)

export const nextOf = (info: { readonly hasNextPage: boolean; readonly endCursor: string | null }): string | null =>
  info.hasNextPage ? info.endCursor : null
