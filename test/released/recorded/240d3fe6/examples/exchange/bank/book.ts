import { DatabaseSync } from "node:sqlite"

/** A request to the bank. The amount is a decimal string, so no digits are lost. */
export interface Order {
  readonly reference: string
  readonly customer: string
  readonly amount: string
}

/** A booking. It is made once; `asked` counts the requests for it. */
export interface Booking extends Order {
  readonly receipt: number
  readonly key: string
  readonly asked: number
}

/** A letter that was sent. */
export interface Letter extends Order {
  readonly number: number
}

/** The bank's ledger, in its own file. Every write is on disk before the bank responds. */
export const openBook = (path: string) => {
  const database = new DatabaseSync(path)
  database.exec(`
    pragma synchronous = full;
    create table if not exists bookings (
      receipt integer primary key, key text not null unique, reference text, customer text, amount text, asked integer
    );
    create table if not exists letters (number integer primary key, reference text, customer text, amount text);
  `)
  const asked = database.prepare(`update bookings set asked = asked + 1 where key = ? returning *`)
  const book = database.prepare(
    `insert into bookings (key, reference, customer, amount, asked) values (?, ?, ?, ?, 1) returning receipt`,
  )
  const send = database.prepare(`insert into letters (reference, customer, amount) values (?, ?, ?) returning number`)
  return {
    /** Books an order once per key and returns its receipt; null if the key belongs to a different order. */
    book: (key: string, { reference, customer, amount }: Order): number | null => {
      const before = asked.get(key) as Booking | undefined
      if (before === undefined) return Number(book.get(key, reference, customer, amount)!["receipt"])
      const isSame = before.reference === reference && before.customer === customer && before.amount === amount
      return isSame ? before.receipt : null
    },
    /** Sends a letter on every call, and returns its number. */
    send: ({ reference, customer, amount }: Order): number => Number(send.get(reference, customer, amount)!["number"]),
    all: () => ({
      bookings: database.prepare("select * from bookings order by receipt").all() as unknown as ReadonlyArray<Booking>,
      letters: database.prepare("select * from letters order by number").all() as unknown as ReadonlyArray<Letter>,
    }),
  }
}

/** Everything that a bank did. */
export type Done = ReturnType<ReturnType<typeof openBook>["all"]>
