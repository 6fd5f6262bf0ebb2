import { Fragment, type ReactNode } from "react"

export interface Column<Row> {
  readonly title: string
  readonly cell: (row: Row) => ReactNode
  /** `number` aligns to the right. `actions` does too, and shows its title only to screen readers. */
  readonly kind?: "number" | "actions"
  /** Left out on a phone. */
  readonly isMinor?: boolean
  /** Takes the whole width on a phone, as for a sentence. */
  readonly isWide?: boolean
}

interface Props<Row> {
  readonly label: string
  /** A column that is false is left out, as for a missing scope. */
  readonly columns: ReadonlyArray<Column<Row> | false>
  readonly rows: ReadonlyArray<Row>
  readonly keyOf: (row: Row) => string
  /** What stands below a row that is open, at the whole width. */
  readonly detailsOf?: (row: Row) => ReactNode
}

const Details = ({ span, children }: { readonly span: number; readonly children: ReactNode }) =>
  children && (
    <tr>
      <td colSpan={span}>{children}</td>
    </tr>
  )

/**
 * A table of rows. On a phone, each row is a block: its first cell is the heading, and the others have their titles.
 */
export const Table = <Row,>({ label, columns, rows, keyOf, detailsOf }: Props<Row>) => {
  const shown = columns.filter((column) => column !== false)
  return (
    <div className="panel table">
      <table aria-label={label}>
        <thead>
          <tr>
            {shown.map(({ title, kind }) => (
              <th key={title} scope="col" data-kind={kind}>
                {kind === "actions" ? <span className="visually-hidden">{title}</span> : title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <Fragment key={keyOf(row)}>
              <tr>
                {shown.map(({ title, cell, kind, isMinor, isWide }) => (
                  <td
                    key={title}
                    data-title={title}
                    data-kind={kind}
                    data-minor={isMinor || undefined}
                    data-wide={isWide || undefined}
                  >
                    {cell(row)}
                  </td>
                ))}
              </tr>
              <Details span={shown.length}>{detailsOf?.(row)}</Details>
            </Fragment>
          ))}
        </tbody>
      </table>
    </div>
  )
}
