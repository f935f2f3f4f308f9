<?xml version="1.0" encoding="UTF-8"?>
<feed xmlns="http://www.w3.org/2005/Atom">
<entry>
<link rel="self" href="/UsagePoint/9912345"/>
<link rel="related" href="/UsagePoint/9912345/MeterReading"/>
<content><UsagePoint xmlns="http://naesb.org/espi"><ServiceCategory><kind>0</kind></ServiceCategory></UsagePoint></content>
</entry>
<entry>
<link rel="self" href="/UsagePoint/9912345/MeterReading/1"/>
<link rel="related" href="/UsagePoint/9912345/MeterReading/1/IntervalBlock"/>
<link rel="related" href="/ReadingType/1"/>
<content><MeterReading xmlns="http://naesb.org/espi"/></content>
</entry>
<entry>
<link rel="self" href="/ReadingType/1"/>
<content><ReadingType xmlns="http://naesb.org/espi"><accumulationBehaviour>4</accumulationBehaviour><flowDirection>1</flowDirection><powerOfTenMultiplier>-3</powerOfTenMultiplier><uom>72</uom></ReadingType></content>
</entry>
<entry>
<link rel="self" href="/UsagePoint/9912345/MeterReading/1/IntervalBlock/1"/>
<content><IntervalBlock xmlns="http://naesb.org/espi">
<IntervalReading><timePeriod><duration>3600</duration><start>1718262000</start></timePeriod><value>276000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718265600</start></timePeriod><value>624000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718269200</start></timePeriod><value>748000</value></IntervalReading>
<IntervalReading><ReadingQuality><quality>8</quality></ReadingQuality><timePeriod><duration>3600</duration><start>1718272800</start></timePeriod><value>736000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718276400</start></timePeriod><value>540000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718280000</start></timePeriod><value>196000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718283600</start></timePeriod><value>684000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718287200</start></timePeriod><value>756000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718290800</start></timePeriod><value>664000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718294400</start></timePeriod><value>144000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718298000</start></timePeriod><value>372000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718301600</start></timePeriod><value>580000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718305200</start></timePeriod><value>748000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718308800</start></timePeriod><value>652000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718312400</start></timePeriod><value>216000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718316000</start></timePeriod><value>320000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718319600</start></timePeriod><value>440000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718323200</start></timePeriod><value>736000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718326800</start></timePeriod><value>92000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718330400</start></timePeriod><value>656000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718334000</start></timePeriod><value>360000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718337600</start></timePeriod><value>628000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718341200</start></timePeriod><value>512000</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718344800</start></timePeriod><value>140000</value></IntervalReading>
</IntervalBlock></content>
</entry>
<entry>
<link rel="self" href="/UsagePoint/9912345/MeterReading/2"/>
<link rel="related" href="/UsagePoint/9912345/MeterReading/2/IntervalBlock"/>
<link rel="related" href="/ReadingType/2"/>
<content><MeterReading xmlns="http://naesb.org/espi"/></content>
</entry>
<entry>
<link rel="self" href="/ReadingType/2"/>
<content><ReadingType xmlns="http://naesb.org/espi"><accumulationBehaviour>4</accumulationBehaviour><flowDirection>19</flowDirection><powerOfTenMultiplier>0</powerOfTenMultiplier><uom>72</uom></ReadingType></content>
</entry>
<entry>
<link rel="self" href="/UsagePoint/9912345/MeterReading/2/IntervalBlock/1"/>
<content><IntervalBlock xmlns="http://naesb.org/espi">
<IntervalReading><timePeriod><duration>3600</duration><start>1718262000</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718265600</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718269200</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><ReadingQuality><quality>8</quality></ReadingQuality><timePeriod><duration>3600</duration><start>1718272800</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718276400</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718280000</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718283600</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718287200</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718290800</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718294400</start></timePeriod><value>1072</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718298000</start></timePeriod><value>1164</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718301600</start></timePeriod><value>1124</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718305200</start></timePeriod><value>820</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718308800</start></timePeriod><value>308</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718312400</start></timePeriod><value>1580</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718316000</start></timePeriod><value>1516</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718319600</start></timePeriod><value>1480</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718323200</start></timePeriod><value>1532</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718326800</start></timePeriod><value>1064</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718330400</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718334000</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718337600</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718341200</start></timePeriod><value>0</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718344800</start></timePeriod><value>0</value></IntervalReading>
</IntervalBlock></content>
</entry>
<entry>
<link rel="self" href="/UsagePoint/9912345/MeterReading/3"/>
<link rel="related" href="/UsagePoint/9912345/MeterReading/3/IntervalBlock"/>
<link rel="related" href="/ReadingType/3"/>
<content><MeterReading xmlns="http://naesb.org/espi"/></content>
</entry>
<entry>
<link rel="self" href="/ReadingType/3"/>
<content><ReadingType xmlns="http://naesb.org/espi"><accumulationBehaviour>4</accumulationBehaviour><flowDirection>4</flowDirection><powerOfTenMultiplier>0</powerOfTenMultiplier><uom>72</uom></ReadingType></content>
</entry>
<entry>
<link rel="self" href="/UsagePoint/9912345/MeterReading/3/IntervalBlock/1"/>
<content><IntervalBlock xmlns="http://naesb.org/espi">
<IntervalReading><timePeriod><duration>3600</duration><start>1718262000</start></timePeriod><value>276</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718265600</start></timePeriod><value>624</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718269200</start></timePeriod><value>748</value></IntervalReading>
<IntervalReading><ReadingQuality><quality>8</quality></ReadingQuality><timePeriod><duration>3600</duration><start>1718272800</start></timePeriod><value>736</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718276400</start></timePeriod><value>540</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718280000</start></timePeriod><value>196</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718283600</start></timePeriod><value>684</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718287200</start></timePeriod><value>756</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718290800</start></timePeriod><value>664</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718294400</start></timePeriod><value>-928</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718298000</start></timePeriod><value>-792</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718301600</start></timePeriod><value>-544</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718305200</start></timePeriod><value>-72</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718308800</start></timePeriod><value>344</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718312400</start></timePeriod><value>-1364</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718316000</start></timePeriod><value>-1196</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718319600</start></timePeriod><value>-1040</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718323200</start></timePeriod><value>-796</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718326800</start></timePeriod><value>-972</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718330400</start></timePeriod><value>656</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718334000</start></timePeriod><value>360</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718337600</start></timePeriod><value>628</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718341200</start></timePeriod><value>512</value></IntervalReading>
<IntervalReading><timePeriod><duration>3600</duration><start>1718344800</start></timePeriod><value>140</value></IntervalReading>
</IntervalBlock></content>
</entry>
</feed>
