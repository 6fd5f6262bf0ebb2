-- schema.sql
create table deposit_addresses (
  address  text primary key check (address = lower(address)),
  customer text not null
);

create table deposits (
  id       text primary key,
  customer text not null,
  address  text not null,
  asset    text not null,
  amount   numeric not null,
  block    bigint not null
);

create table balances (
  customer text,
  asset    text,
  amount   numeric not null,
  primary key (customer, asset)
);

insert into deposit_addresses values
  ('0x70997970c51812dc3a010c7d01b50e0d17dc79c8', 'alice'),
  ('0x3c44cdddb6a900fa2b585dd299e03d12fa4293bc', 'bob');
