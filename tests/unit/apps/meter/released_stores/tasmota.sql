BEGIN TRANSACTION;
CREATE TABLE edges (
  at_s INTEGER, direction TEXT, name TEXT, total_milliwh INTEGER, estimated INTEGER, lost INTEGER,
  PRIMARY KEY (at_s, direction, name)
) WITHOUT ROWID;
INSERT INTO "edges" VALUES(1780488000,'import','ENERGY/Total',8900000000,0,0);
INSERT INTO "edges" VALUES(1780488900,'import','ENERGY/Total',8900600000,0,0);
INSERT INTO "edges" VALUES(1780489800,'import','ENERGY/Total',8901200000,0,0);
CREATE TABLE orders (
  start_s INTEGER PRIMARY KEY, side INTEGER, price_micro_per_kwh INTEGER, energy_wh INTEGER,
  nonce INTEGER, outcome TEXT
);
CREATE TABLE prices (
  start_s INTEGER PRIMARY KEY, retail INTEGER, feed_in INTEGER, network_fee INTEGER,
  shared_price INTEGER, need_wh INTEGER, surplus_wh INTEGER, shared_wh INTEGER
);
CREATE TABLE problems (component TEXT PRIMARY KEY, text TEXT);
CREATE TABLE published_name (id INTEGER PRIMARY KEY, name TEXT);
INSERT INTO "published_name" VALUES(1,'meter');
CREATE TABLE registers (
  direction TEXT, name TEXT, at_ms INTEGER, shown_milliwh INTEGER, total_milliwh INTEGER,
  lost INTEGER, PRIMARY KEY (direction, name)
) WITHOUT ROWID;
INSERT INTO "registers" VALUES('import','ENERGY/Total',1780490100000,8901400000,8901400000,0);
CREATE TABLE remarks (number INTEGER PRIMARY KEY, at_s INTEGER, text TEXT);
CREATE TABLE slots (
  start_s INTEGER PRIMARY KEY, import_wh INTEGER, export_wh INTEGER, quality INTEGER,
  version INTEGER, outcome TEXT
);
INSERT INTO "slots" VALUES(1780488000,600,0,1,1,NULL);
INSERT INTO "slots" VALUES(1780488900,600,0,1,1,NULL);
CREATE INDEX waiting ON slots (start_s) WHERE outcome IS NULL;
COMMIT;
PRAGMA user_version = 1;
