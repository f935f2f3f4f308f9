BEGIN TRANSACTION;
CREATE TABLE edges (
  at_s INTEGER, direction TEXT, name TEXT, total_milliwh INTEGER, estimated INTEGER, lost INTEGER,
  PRIMARY KEY (at_s, direction, name)
) WITHOUT ROWID;
INSERT INTO "edges" VALUES(1780488000,'export','emeters/0/total_returned',1000000000,0,0);
INSERT INTO "edges" VALUES(1780488000,'export','emeters/1/total_returned',0,0,0);
INSERT INTO "edges" VALUES(1780488000,'import','emeters/0/total',8000000000,0,0);
INSERT INTO "edges" VALUES(1780488000,'import','emeters/1/total',5000000000,0,0);
INSERT INTO "edges" VALUES(1780488900,'export','emeters/0/total_returned',1000450000,0,0);
INSERT INTO "edges" VALUES(1780488900,'export','emeters/1/total_returned',0,0,0);
INSERT INTO "edges" VALUES(1780488900,'import','emeters/0/total',8000150000,0,0);
INSERT INTO "edges" VALUES(1780488900,'import','emeters/1/total',5000750000,0,0);
INSERT INTO "edges" VALUES(1780489800,'export','emeters/0/total_returned',1000900000,0,0);
INSERT INTO "edges" VALUES(1780489800,'export','emeters/1/total_returned',0,0,0);
INSERT INTO "edges" VALUES(1780489800,'import','emeters/0/total',8000300000,0,0);
INSERT INTO "edges" VALUES(1780489800,'import','emeters/1/total',5001500000,0,0);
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
INSERT INTO "registers" VALUES('export','emeters/0/total_returned',1780490100000,1001050000,1001050000,0);
INSERT INTO "registers" VALUES('export','emeters/1/total_returned',1780490100000,0,0,0);
INSERT INTO "registers" VALUES('import','emeters/0/total',1780490100000,8000350000,8000350000,0);
INSERT INTO "registers" VALUES('import','emeters/1/total',1780490100000,5001750000,5001750000,0);
CREATE TABLE remarks (number INTEGER PRIMARY KEY, at_s INTEGER, text TEXT);
CREATE TABLE slots (
  start_s INTEGER PRIMARY KEY, import_wh INTEGER, export_wh INTEGER, quality INTEGER,
  version INTEGER, outcome TEXT
);
INSERT INTO "slots" VALUES(1780488000,900,450,1,1,NULL);
INSERT INTO "slots" VALUES(1780488900,900,450,1,1,NULL);
CREATE INDEX waiting ON slots (start_s) WHERE outcome IS NULL;
COMMIT;
PRAGMA user_version = 1;
